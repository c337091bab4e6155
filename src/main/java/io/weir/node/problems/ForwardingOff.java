package io.weir.node.problems;

import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress.Family;
import io.weir.model.Mode;
import io.weir.model.Outage;
import io.weir.model.ProxyOption;
import io.weir.node.host.Forwarding;
import io.weir.node.host.HostAddresses;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Finds interfaces on which IP forwarding is disabled, although a NAT proxy needs it to reach other hosts. */
public final class ForwardingOff {

    private volatile Optional<String> totalFailure = Optional.empty();

    public List<Outage> find(Snapshot snapshot, Forwarding forwarding, HostAddresses host) {
        long nonNatCount = snapshot.proxies().stream()
                .filter(status -> status.proxy().option(ProxyOption.MODE) != Mode.NAT)
                .count();
        Collection<Endpoint> targets = nonNatCount == snapshot.proxies().size()
                ? List.of()
                : snapshot.targets().values();
        Set<Family> families = host.remoteFamilies(targets);
        List<String> listening = attached(snapshot, Purpose.LISTEN);
        List<String> replying = attached(snapshot, Purpose.REPLY);
        List<Outage> outages = forwarding.outages(
                Stream.concat(listening.stream(), replying.stream()).toList(), families);
        boolean stopsAll = !outages.isEmpty()
                && nonNatCount == 0
                && targets.stream().noneMatch(target -> host.has(target.address()))
                && families.stream()
                        .allMatch(family -> listening.stream().allMatch(name -> forwarding.isOff(name, family)));
        totalFailure = outages.stream().filter(_ -> stopsAll).map(Outage::text).findFirst();
        return outages;
    }

    /**
     * Returns a reason to fail over if disabled IP forwarding breaks every proxy. If some proxies still work, this node
     * keeps its VIPs, because the peer may have the same problem.
     */
    public Optional<String> totalFailure() {
        return totalFailure;
    }

    private static List<String> attached(Snapshot snapshot, Purpose purpose) {
        return snapshot.hooks().stream()
                .filter(hook -> hook.attached().isPresent() && hook.purposes().contains(purpose))
                .map(HookStatus::interfaceName)
                .toList();
    }
}
