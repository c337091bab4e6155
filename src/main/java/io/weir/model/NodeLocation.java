package io.weir.model;

import java.nio.file.Path;

/** The settings that other processes need to reach a running node: its BPF pin path and its admin API. */
public record NodeLocation(Path pinPath, AdminApi adminApi) {

    public static NodeLocation of(Settings settings) {
        return new NodeLocation(settings.pinPath(), settings.control().adminApi());
    }
}
