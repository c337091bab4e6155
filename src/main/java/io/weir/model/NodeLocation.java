package io.weir.model;

import java.nio.file.Path;

/** Where another process of the host finds a node: its pinned data path and its admin API. */
public record NodeLocation(Path pinPath, AdminApi adminApi) {

    public static NodeLocation of(Settings settings) {
        return new NodeLocation(settings.pinPath(), settings.control().adminApi());
    }
}
