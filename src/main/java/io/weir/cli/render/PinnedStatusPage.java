package io.weir.cli.render;

import io.weir.cli.StatusView;
import java.io.PrintWriter;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/** Prints the status of a pinned data path. */
public final class PinnedStatusPage {

    private PinnedStatusPage() {}

    public static void print(StatusView status, PrintWriter out) {
        status.obstacles().forEach(obstacle -> out.println("warning: " + obstacle));
        printInterfaces(status, out);
        out.println();
        Table listeners = new Table("LISTENER", "PROTOCOL", "TARGETS");
        status.listeners()
                .forEach(
                        listener -> listeners.row(listener.address(), listener.protocol(), shares(listener.targets())));
        listeners.printWrapped(out);
        printSniRoutes(status, out);
        out.println();
        Table targets = new Table("TARGET", "ACTIVE", "CONNECTIONS", "BYTES TO", "BYTES FROM");
        status.targets()
                .forEach(target -> targets.row(
                        target.targetId(),
                        target.volume().active(),
                        target.opened(),
                        target.volume().bytesToTarget(),
                        target.volume().bytesToClient()));
        targets.print(out);
        printHellos(status, out);
        if (!status.verdicts().isEmpty()) {
            out.println();
            Table verdicts = new Table("NOT PLAINLY FORWARDED", "VERDICT", "PACKETS");
            status.verdicts().forEach(of -> verdicts.row(of.reason(), of.verdict(), of.packets()));
            verdicts.print(out);
        }
    }

    private static void printInterfaces(StatusView status, PrintWriter out) {
        if (status.interfaces().isEmpty()) {
            out.println("the data path "
                    + status.elsewhere().orElse("is attached to no interface: start it with 'weir run'"));
            return;
        }
        Table interfaces = new Table("INTERFACE", "ATTACHED");
        status.interfaces().forEach(at -> interfaces.row(at.name(), at.mode()));
        interfaces.print(out);
    }

    private static void printSniRoutes(StatusView status, PrintWriter out) {
        if (!status.sniRoutes().isEmpty()) {
            out.println();
            Table table = new Table("LISTENER", "SERVER NAME", "TARGETS");
            for (StatusView.SniRouteView route : status.sniRoutes()) {
                table.row(String.join(",", route.listeners()), route.sniHostname(), shares(route.targets()));
            }
            table.printWrapped(out);
        }
    }

    private static void printHellos(StatusView status, PrintWriter out) {
        if (!status.hellos().isEmpty()) {
            out.println();
            Table table = new Table("TLS HELLOS OF", "OUTCOME", "CONNECTIONS");
            status.hellos().forEach(of -> table.row(String.join(",", of.listeners()), of.outcome(), of.connections()));
            table.print(out);
        }
    }

    private static String shares(Map<String, Double> targets) {
        return targets.entrySet().stream()
                .map(share -> String.format(Locale.ROOT, "%s %.1f%%", share.getKey(), share.getValue()))
                .collect(Collectors.joining(", "));
    }
}
