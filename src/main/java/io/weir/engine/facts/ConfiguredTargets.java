package io.weir.engine.facts;

import io.weir.model.Alignment;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.Target;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Lists the targets of a configuration, and the targets that a configuration change removes. */
final class ConfiguredTargets {

    private ConfiguredTargets() {}

    /** Returns all targets. The former addresses of a host name are included, because DNS may return them again. */
    static Set<ProxyTarget> of(Desired desired, Observed observed) {
        return desired.proxies().stream()
                .flatMap(proxy -> Stream.concat(
                                TargetEndpoints.endpoints(proxy, observed), TargetEndpoints.former(proxy, observed))
                        .map(endpoint -> new ProxyTarget(proxy.name(), endpoint)))
                .collect(Collectors.toSet());
    }

    /**
     * Returns the targets that a configuration change removes. Only changed proxies and routes are compared, because
     * there may be very many targets.
     */
    static Set<ProxyTarget> removed(Desired before, Desired after, Observed observed) {
        int[] positions = Alignment.of(before.proxies(), after.proxies());
        Map<String, Proxy> changed = new HashMap<>();
        for (int i = 0; i < positions.length; i++) {
            if (positions[i] < 0) {
                changed.put(after.proxies().get(i).name(), after.proxies().get(i));
            }
        }
        Set<ProxyTarget> removed = new HashSet<>();
        for (Proxy proxy : Alignment.missing(before.proxies(), positions)) {
            Optional<Proxy> now = Optional.ofNullable(changed.get(proxy.name()));
            for (Endpoint endpoint : gone(proxy, now, observed)) {
                removed.add(new ProxyTarget(proxy.name(), endpoint));
            }
        }
        return removed;
    }

    private static Set<Endpoint> gone(Proxy before, Optional<Proxy> after, Observed observed) {
        List<Group> earlier = before.groups().toList();
        List<Group> later = after.map(proxy -> proxy.groups().toList()).orElse(List.of());
        Set<Endpoint> gone = new HashSet<>();
        for (Group group : Alignment.missing(earlier, Alignment.of(earlier, later))) {
            group.targets().forEach(target -> gone.addAll(TargetEndpoints.endpoints(target, observed)));
        }
        for (int i = 0; i < later.size() && !gone.isEmpty(); i++) {
            for (Target target : later.get(i).targets()) {
                TargetEndpoints.endpoints(target, observed).forEach(gone::remove);
            }
        }
        return gone;
    }
}
