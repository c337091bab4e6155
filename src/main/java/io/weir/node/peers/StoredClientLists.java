// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.Revision;
import io.weir.config.ConfigException;
import io.weir.config.StoredList;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Prefixes;
import io.weir.node.host.StateDirectory;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A node's copy of the lists of clients that are active and that no revision stores: all lists of a node without revisions,
 * and the lists of a revision that an earlier version created. The file has the lines of {@link StoredList}.
 */
public record StoredClientLists(Path file) {

    private static final Logger LOG = LoggerFactory.getLogger(StoredClientLists.class);

    public static StoredClientLists of(Path pinPath) {
        return new StoredClientLists(StateDirectory.file("lists", pinPath));
    }

    /** Empty if there is no usable copy. */
    public Map<Path, Prefixes> read() {
        Map<Path, Prefixes> lists = new TreeMap<>();
        try {
            StoredList.in(OwnFiles.read(file, Revision.MAX_BYTES), file.toString())
                    .forEach((path, list) -> lists.put(path, list.prefixes()));
        } catch (NoSuchFileException none) {
            return Map.of();
        } catch (IOException | ConfigException | IllegalArgumentException unusable) {
            LOG.debug("the lists in {} cannot be used", file, unusable);
        }
        return lists;
    }

    /** If the copy cannot be written, the previous copy is removed, so that a restart cannot restore outdated lists. */
    public void write(Collection<Prefixes> lists) {
        String text = StoredList.attach("", lists.stream().map(StoredList::of).toList());
        try {
            if (text.isEmpty()) {
                remove();
            } else if (!holds(text)) {
                OwnFiles.replace(file, text, OwnFiles.FOR_GROUP);
            }
        } catch (IOException failed) {
            LOG.warn("cannot keep a copy of the lists of clients in {}: {}", file, failed.getMessage());
            remove();
        }
    }

    private boolean holds(String text) {
        try {
            return OwnFiles.read(file, Revision.MAX_BYTES).equals(text);
        } catch (IOException none) {
            return false;
        }
    }

    private void remove() {
        try {
            OwnFiles.remove(file);
        } catch (IOException failure) {
            LOG.debug("cannot remove {}", file, failure);
        }
    }
}
