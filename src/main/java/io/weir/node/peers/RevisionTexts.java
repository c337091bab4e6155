// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.Revision;
import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.SharedText;
import io.weir.config.StoredList;
import io.weir.model.Desired;
import io.weir.model.Prefixes;
import java.nio.file.Path;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;

/**
 * Builds the text of a new configuration revision, with the allow and deny lists embedded. Lists are carried over
 * unchanged unless the request replaces them.
 *
 * @param self the name of this node
 */
record RevisionTexts(RevisionRunner runner, String self) {

    record Built(String text, Desired desired) {}

    /**
     * Embeds copies of the allow and deny lists in a configuration text. If the text lacks a list, the list is copied
     * from the newest revision. If that lacks it too, the list's file is read.
     *
     * @throws ConfigException with all errors in the text
     */
    Built written(String text, String name, Optional<Revision> head) {
        Map<Path, StoredList> lists = StoredList.in(head.map(Revision::text).orElse(""), name);
        StoredList.in(text, name).forEach((file, list) -> {
            requireIntact(list, name);
            lists.merge(file, list, (present, given) -> present.checksum() == given.checksum() ? present : given);
        });
        Desired desired = runner.read(StoredList.attach(text, lists.values()), name);
        return new Built(StoredList.attach(SharedText.of(StoredList.strip(text)), used(desired, lists)), desired);
    }

    /** Throws if an access list is corrupt. The parser may not notice, because it skips lists with a known checksum. */
    private static void requireIntact(StoredList list, String name) {
        try {
            var _ = list.prefixes();
        } catch (IllegalArgumentException damaged) {
            throw new ConfigException(name, List.of(new ConfigError("", 0, String.valueOf(damaged.getMessage()))));
        }
    }

    /** Edits the text of the running revision so that it yields the given configuration. */
    String changed(Desired after) {
        String text = running();
        List<StoredList> lists = used(after, StoredList.in(text, ""));
        Function<String, Desired> parser = candidate -> runner.read(StoredList.attach(candidate, lists), "");
        String patched = SharedText.changed(StoredList.strip(text), runner.active(), after, parser);
        return StoredList.attach(patched, lists);
    }

    String withLists(Map<Path, Prefixes> changed) {
        Map<Path, Prefixes> lists = StoredList.usedBy(runner.active());
        lists.replaceAll(changed::getOrDefault);
        return StoredList.attach(running(), lines(lists.values(), StoredList.in(running(), "")));
    }

    private String running() {
        return runner.running().map(Revision::text).orElse("{:proxies []}\n");
    }

    private List<StoredList> used(Desired desired, Map<Path, StoredList> stored) {
        return lines(StoredList.usedBy(desired).values(), stored);
    }

    private List<StoredList> lines(Collection<Prefixes> lists, Map<Path, StoredList> stored) {
        Collection<Prefixes> active = StoredList.usedBy(runner.active()).values();
        return lists.stream()
                .map(list -> list.file()
                        .map(stored::get)
                        .filter(line -> line.checksum() == list.checksum())
                        .orElseGet(() -> active.contains(list)
                                ? StoredList.of(list)
                                : StoredList.of(list, self, System.currentTimeMillis())))
                .toList();
    }
}
