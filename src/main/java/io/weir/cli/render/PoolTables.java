// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/** Prints a table of targets for each pool. The output is buffered, to avoid a system call for each line. */
final class PoolTables {

    private final String[] headings;
    private final StringBuilder text = new StringBuilder();

    PoolTables(List<String> headings) {
        this.headings = Stream.concat(Stream.of("  TARGET"), headings.stream()).toArray(String[]::new);
    }

    static String title(String proxyName, Optional<String> source, Optional<String> sniHostname) {
        return sniHostname
                .map(name -> proxyName + ", server name " + name)
                .or(() -> source.map(clients -> proxyName + ", clients from " + clients))
                .orElse(proxyName);
    }

    static String label(String targetId, Optional<String> name, Optional<String> foundIn) {
        String label = name.isPresent() ? "  " + targetId + " " + name.get() : "  ".concat(targetId);
        return foundIn.isPresent() && !foundIn.get().equals(targetId) ? label + " from " + foundIn.get() : label;
    }

    /** @param cells returns a target's row, which must start with its {@link #label} */
    <T> void add(String title, List<T> targets, Function<T, Object[]> cells) {
        if (targets.isEmpty()) {
            return;
        }
        Table table = new Table(headings);
        for (T target : targets) {
            table.row(cells.apply(target));
        }
        text.append(text.isEmpty() ? "" : "\n").append(title).append('\n');
        for (String line : table.wrappedLines()) {
            text.append(line).append('\n');
        }
    }

    void print(PrintWriter out) {
        out.print(text);
        out.flush();
    }
}
