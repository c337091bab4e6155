package io.weir.node.host;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.model.Plural;
import java.util.List;

/** Summarizes a node in one line, for {@code systemctl status}. */
public final class NodeSummary {

    private NodeSummary() {}

    public static String of(Snapshot snapshot) {
        if (snapshot.proxies().isEmpty()) {
            return "no proxy, so nothing is forwarded";
        }
        List<TargetStatus> targets =
                snapshot.proxies().stream().flatMap(proxy -> proxy.allTargets()).toList();
        long zeroWeight =
                targets.stream().filter(target -> target.weight() == 0).count();
        String summary = Plural.of(snapshot.proxies().size(), "proxy", "proxies") + ", "
                + Plural.of(targets.size(), "target")
                + (zeroWeight == 0 ? "" : ", " + zeroWeight + " of them without new connections");
        return snapshot.unattached()
                .flatMap(why -> why.lines().findFirst()) // omit the verifier's log
                .map(why -> summary + "; " + why)
                .orElse(summary);
    }
}
