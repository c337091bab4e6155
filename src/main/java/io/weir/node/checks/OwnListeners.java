package io.weir.node.checks;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.probe.Probe;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Finds health checks that connect to one of this node's own listeners. Packets from this host to its own VIP bypass
 * the data path, so such a check never reaches the listener's targets.
 */
public final class OwnListeners {

    private final Map<IpAddress, List<Proxy>> proxies = new HashMap<>();

    OwnListeners(List<ProxyStatus> statuses) {
        for (ProxyStatus status : statuses) {
            Proxy proxy = status.proxy();
            if (proxy.listen().protocols().contains(Protocol.TCP)) {
                proxy.listen()
                        .addresses()
                        .forEach(vip -> proxies.computeIfAbsent(vip, _ -> new ArrayList<>())
                                .add(proxy));
            }
        }
    }

    /** Returns a warning if the target's check connects to a listener of this node. */
    Optional<String> warning(ProxyTarget target, Probe probe) {
        int port = probe.place().port();
        return proxies.getOrDefault(probe.place().address(), List.of()).stream()
                .filter(proxy -> proxy.listen().ports().stream().anyMatch(ports -> ports.contains(port)))
                .filter(_ -> probe.check().needsPort() && probe.place().zone().isEmpty())
                .findFirst()
                .map(Proxy::name)
                .map(proxy -> target + ": its checks go to " + probe.place() + ", where proxy " + proxy
                        + " of this node listens: they bypass the data path and reach this host itself or nothing;"
                        + " set another target, another :port of its :health-check, or :type :none");
    }
}
