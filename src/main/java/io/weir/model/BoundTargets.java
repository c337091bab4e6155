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
     * Validates link-local targets. Two targets must not have the same address and port on different interfaces. If
     * {@code :reply-interfaces} is set, Weir must still be attached to each target's interface, to see its replies.
     */
    static void check(List<Proxy> proxies, Settings settings, Consumer<Contradiction> found) {
        Set<String> attached = new HashSet<>(settings.replyInterfaces().orElse(List.of()));
        if (settings.replyInterfaces().isPresent()) {
            proxies.forEach(proxy -> attached.addAll(proxy.listen().interfaces()));
        }
        Map<Endpoint, Endpoint> first = new HashMap<>();
        for (int i = 0; i < proxies.size(); i++) {
            if (!proxies.get(i).hasTarget(BoundTargets::hasZone)) {
                continue;
            }
            Stream<Endpoint> bound = proxies.get(i)
                    .fixedEndpoints()
                    .filter(target -> target.zone().isPresent());
            for (Endpoint target : bound.distinct().toList()) {
                Endpoint withoutZone = new Endpoint(target.address(), Optional.empty(), target.port());
                if (!first.computeIfAbsent(withoutZone, _ -> target).equals(target)) {
                    found.accept(new Contradiction.LinkLocal(i, target, Why.ALIKE));
                }
                if (settings.replyInterfaces().isPresent()
                        && target.zone().filter(attached::contains).isEmpty()) {
                    found.accept(new Contradiction.LinkLocal(i, target, Why.REPLIES_MISSED));
                }
            }
        }
    }

    private static boolean hasZone(Target target) {
        return target.destination() instanceof Destination.Fixed fixed
                && fixed.endpoint().zone().isPresent();
    }
}
