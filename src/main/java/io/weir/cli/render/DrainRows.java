package io.weir.cli.render;

import io.weir.admin.views.TargetViews.DrainView;
import java.io.PrintWriter;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

public final class DrainRows {

    private DrainRows() {}

    public static void print(List<DrainView> drains, PrintWriter out) {
        Table table = new Table("TARGET", "PROXY", "DRAIN STATUS", "REMAINING", "INITIAL", "ELAPSED", "TIMEOUT");
        for (DrainView drain : drains) {
            table.row(
                    drain.targetId(),
                    drain.proxyName(),
                    TextFormat.label(drain.status()),
                    drain.currentConnections(),
                    drain.initialConnections(),
                    TextFormat.duration(drain.elapsedMs()),
                    TextFormat.duration(drain.timeoutMs()));
        }
        table.print(out);
        String peers = peersStillCounting(drains);
        if (!peers.isEmpty()) {
            out.println("waiting for connection counts from " + peers);
        }
    }

    public static String remaining(List<DrainView> drains) {
        long remaining =
                drains.stream().mapToLong(DrainView::currentConnections).max().orElse(0);
        String peers = peersStillCounting(drains);
        if (!peers.isEmpty()) {
            return remaining + " or more left; waiting for connection counts from " + peers;
        }
        return remaining == 0 ? "counting the remaining connections" : remaining + " left";
    }

    private static String peersStillCounting(List<DrainView> drains) {
        Set<String> peers = new TreeSet<>();
        for (DrainView drain : drains) {
            peers.addAll(drain.uncountedPeerNames().isEmpty() ? drain.uncountedPeers() : drain.uncountedPeerNames());
        }
        return String.join(", ", peers);
    }
}
