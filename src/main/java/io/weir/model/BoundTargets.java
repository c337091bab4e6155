package io.weir.model;

import io.weir.model.Contradiction.LinkLocal.Why;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** Validates targets with a link-local address. Such an address is valid on only one interface, called its zone. */
public final class BoundTargets {

    private BoundTargets() {}

    /** Always returns an empty set, because no link-local target needs the TC hook. Kept for API compatibility. */
    public static Set<String> needTc(List<Proxy> proxies) {
        return Set.of();
    }

    /**
     * Validates link-local targets. Each needs a unique address and port, and must be on an interface that Weir is
     * attached to.
     */
    static void check(List<Proxy> proxies, Settings settings, Consumer<Contradiction> report) {
        Set<String> attached = new HashSet<>(settings.replyInterfaces().orElse(List.of()));
        if (settings.replyInterfaces().isPresent()) {
            proxies.forEach(proxy -> attached.addAll(proxy.listen().interfaces()));
        }
        Map<Endpoint, Endpoint> seen = new HashMap<>();
        for (int i = 0; i < proxies.size(); i++) {
            if (!proxies.get(i).hasTarget(BoundTargets::hasZone)) {
                continue;
            }
            Stream<Endpoint> zoned = proxies.get(i)
                    .fixedEndpoints()
                    .filter(target -> target.zone().isPresent());
            for (Endpoint target : zoned.distinct().toList()) {
                Endpoint withoutZone = new Endpoint(target.address(), Optional.empty(), target.port());
                if (!seen.computeIfAbsent(withoutZone, _ -> target).equals(target)) {
                    report.accept(new Contradiction.LinkLocal(i, target, Why.ALIKE));
                }
                if (settings.replyInterfaces().isPresent()
                        && target.zone().filter(attached::contains).isEmpty()) {
                    report.accept(new Contradiction.LinkLocal(i, target, Why.REPLIES_MISSED));
                }
            }
        }
    }

    private static boolean hasZone(Target target) {
        return target.destination() instanceof Destination.Fixed fixed
                && fixed.endpoint().zone().isPresent();
    }
}
