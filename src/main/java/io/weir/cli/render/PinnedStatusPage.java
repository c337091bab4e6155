package io.weir.cli.render;

import io.weir.cli.StatusView;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

public final class PinnedStatusPage {

    private PinnedStatusPage() {}

    public static void print(StatusView status, PrintWriter out, boolean verbose) {
        status.obstacles().forEach(obstacle -> out.println("warning: " + obstacle));
        if (status.interfaces().isEmpty()) {
            out.println("the data path "
                    + status.elsewhere().orElse("is attached to no interface: start it with 'weir run'"));
        }
        if (status.interfaces().isEmpty() || !status.obstacles().isEmpty()) {
            out.println();
        }
        new Table("LISTENER", "PROTOCOL", "TARGETS")
                .rows(status.listeners(), row -> List.of(row.address(), row.protocol(), shares(row.targets())))
                .printWrapped(out);
        new Table("LISTENER", "SERVER NAME", "TARGETS")
                .rows(
                        status.sniRoutes(),
                        row -> List.of(String.join(",", row.listeners()), row.sniHostname(), shares(row.targets())))
                .printSection(out);
        new Table("TARGET", "ACTIVE", "CONNECTIONS", "BYTES TO", "BYTES FROM")
                .rows(
                        status.targets(),
                        row -> List.of(
                                row.targetId(),
                                row.volume().active(),
                                row.opened(),
                                row.volume().bytesToTarget(),
                                row.volume().bytesToClient()))
                .printSection(out);
        new Table("TLS HELLOS OF", "OUTCOME", "CONNECTIONS")
                .rows(
                        status.hellos(),
                        row -> List.of(String.join(",", row.listeners()), row.outcome(), row.connections()))
                .printSection(out);
        new Table("OTHER PACKETS", "VERDICT", "PACKETS")
                .rows(status.verdicts(), row -> List.of(row.reason(), row.verdict(), row.packets()))
                .printSection(out);
        if (verbose) {
            new Table("INTERFACE", "ATTACHED")
                    .rows(status.interfaces(), row -> List.of(row.name(), row.mode()))
                    .printSection(out);
        }
    }

    private static String shares(Map<String, Double> targets) {
        return targets.entrySet().stream()
                .map(share -> String.format(Locale.ROOT, "%s %.1f%%", share.getKey(), share.getValue()))
                .collect(Collectors.joining(", "));
    }
}
