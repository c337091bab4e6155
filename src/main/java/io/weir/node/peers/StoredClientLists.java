// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.Revision;
import io.weir.config.ConfigException;
import io.weir.config.StoredList;
import io.weir.linux.files.LineFile;
import io.weir.linux.files.OwnFiles;
import io.weir.model.Prefixes;
import io.weir.node.host.StateDirectory;
import java.nio.file.Path;
import java.util.Collection;
import java.util.Map;
import java.util.TreeMap;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Saves the allow and deny lists for the next start. Normally the saved cluster configuration contains the lists. This
 * file is needed only if {@code :revisions} is off, or if an older Weir version saved the configuration.
 */
public record StoredClientLists(Path file) {

    private static final Logger LOG = LoggerFactory.getLogger(StoredClientLists.class);

    public static StoredClientLists of(Path pinPath) {
        return new StoredClientLists(StateDirectory.file("lists", pinPath));
    }

    public Map<Path, Prefixes> read() {
        Map<Path, Prefixes> lists = new TreeMap<>();
        try {
            StoredList.extract(lineFile().text(), file.toString())
                    .forEach((path, list) -> lists.put(path, list.prefixes()));
        } catch (ConfigException | IllegalArgumentException e) {
            LOG.debug("the lists in {} cannot be used", file, e);
        }
        return lists;
    }

    /** Saves the lists. If that fails, removes the old file, so that a restart cannot restore outdated lists. */
    public void write(Collection<Prefixes> lists) {
        String text = StoredList.embed("", lists.stream().map(StoredList::of).toList());
        if (text.isEmpty()
                || !lineFile().update(text.lines().toList(), "a restart has no copy of the lists of clients")) {
            lineFile().remove();
        }
    }

    private LineFile lineFile() {
        return new LineFile(file, OwnFiles.FOR_GROUP, Revision.MAX_BYTES);
    }
}
