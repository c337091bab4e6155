// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import io.weir.testing.BuiltProgram;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.DoubleStream;

/** Measures {@code weir import} with large files. */
final class Imports implements Part {

    private static final int SERVERS = 10_000;

    /**
     * The format strings that generate a configuration file for HAProxy, nginx or keepalived. {@code head} takes the
     * number of a service, and {@code server} takes the name and address of a server.
     */
    private record Dialect(String program, String head, String server, String tail) {}

    private static final List<Dialect> DIALECTS = List.of(
            new Dialect("HAProxy", "listen s%1$d\n bind :%1$d\n", " server %1$s %2$s:80 check\n", ""),
            new Dialect(
                    "nginx",
                    "server { listen %1$d; proxy_pass s%1$d; }\nupstream s%1$d {\n",
                    " server %2$s:80;\n",
                    "}\n"),
            new Dialect(
                    "keepalived",
                    "virtual_server 192.0.2.1 %1$d {\n lb_algo wrr\n",
                    " real_server %2$s 80 {\n  TCP_CHECK {\n  }\n }\n",
                    "}\n"));

    @Override
    public String name() {
        return "import";
    }

    @Override
    public String description() {
        return "weir import with " + Numbers.format(SERVERS)
                + " servers, from its start to its end. That includes what weir check does.";
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) throws IOException {
        Path file = Files.createTempFile(Bench.NAME, ".conf");
        try {
            for (int services : List.of(10, 1000)) {
                Map<String, Samples> seconds = new LinkedHashMap<>();
                for (Dialect dialect : DIALECTS) {
                    Files.writeString(file, configText(dialect, services));
                    seconds.put(
                            dialect.program(),
                            new Samples(DoubleStream.generate(() -> timeImport(file))
                                    .limit(effort.bulkRounds())
                                    .toArray()));
                }
                rows.accept(Row.of("in " + services + " services", "s", seconds));
            }
        } finally {
            Files.delete(file);
        }
    }

    private static String configText(Dialect dialect, int services) {
        StringBuilder text = new StringBuilder();
        for (int service = 0, server = 0; service < services; service++) {
            text.append(dialect.head().formatted(1000 + service));
            for (int i = 0; i < SERVERS / services; i++, server++) {
                text.append(dialect.server().formatted("s" + i, "10.0." + server / 250 + "." + (1 + server % 250)));
            }
            text.append(dialect.tail());
        }
        return text.toString();
    }

    private static double timeImport(Path file) {
        long start = System.nanoTime();
        Run.command(BuiltProgram.command("import", file.toString()).toArray(String[]::new));
        return (System.nanoTime() - start) / 1e9;
    }
}
