// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.linux.files.OwnFiles;
import io.weir.model.Outage;
import java.io.IOException;
import java.nio.file.Path;
import java.util.EnumSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What a running node finds wrong with its configuration, in a file for {@code weir doctor}, which needs no admin API. */
public final class ConfigOutages {

    private static final Logger LOG = LoggerFactory.getLogger(ConfigOutages.class);
    private static final Set<Outage.Kind> KINDS = EnumSet.range(Outage.Kind.CONFIG_DIFFERS, Outage.Kind.REVISION_FORK);

    private final Path file;
    private List<String> written;

    public ConfigOutages(Path pinPath) {
        this.file = PinLock.directory().resolve("config-" + PinLock.position(pinPath));
        this.written = read();
    }

    public List<String> read() {
        try {
            return OwnFiles.read(file, 1 << 20).lines().toList();
        } catch (IOException none) {
            return List.of();
        }
    }

    /** Without any, there is no file. */
    public void write(List<Outage> outages) {
        List<String> lines = outages.stream()
                .filter(outage -> KINDS.contains(outage.kind()))
                .map(Outage::text)
                .toList();
        try {
            if (lines.isEmpty() && !written.isEmpty()) {
                OwnFiles.remove(file);
            } else if (!lines.equals(written)) {
                OwnFiles.replace(file, lines, OwnFiles.FOR_GROUP);
            }
            written = lines;
        } catch (IOException failed) {
            LOG.debug("the doctor is told later", failed);
        }
    }
}
