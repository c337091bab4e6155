package io.weir.engine.plan;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import java.util.Collections;
import java.util.HashMap;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The desired contents of the BPF maps, plus intermediate results that speed up the next update.
 *
 * @param basis the state that this plan was computed from
 * @param postponed the targets of the groups that keep an outdated Maglev table, because there is no room for a new one
 */
public record ImagePlan(
        Image image,
        Ids ids,
        State basis,
        List<ProxyPart> parts,
        Hooks hooks,
        Retirements retirements,
        Set<ProxyTarget> postponed) {

    /** Creates the initial plan from the current contents of the BPF maps. */
    public static ImagePlan recovered(Image image, int highestProxy, long now) {
        Ids ids = Ids.recovered(image, highestProxy, now);
        return new ImagePlan(
                image, ids, State.INITIAL, List.of(), Hooks.NONE, Retirements.recovered(image, now), Set.of());
    }

    public Stream<ProxyStatus> statuses() {
        return parts.stream().map(ProxyPart::status);
    }

    public Map<Integer, String> proxyNames() {
        Map<Integer, String> names = new HashMap<>();
        parts.forEach(part -> names.put(part.number(), part.proxy().name()));
        return Collections.unmodifiableMap(names);
    }

    boolean isRecovered() {
        return basis == State.INITIAL;
    }

    /** Whether this plan has been written to the BPF maps. If so, {@link #ids} lists all ids that are in use. */
    boolean isInstalled(Image installed) {
        return !isRecovered()
                && installed.targets() == image.targets()
                && installed.groups() == image.groups()
                && installed.services() == image.services()
                && installed.routes() == image.routes();
    }

    Map<Proxy, ProxyPart> unaffectedParts(ObservedChanges changes) {
        Map<Proxy, ProxyPart> unaffected = new IdentityHashMap<>(parts.size());
        Predicate<Proxy> touched = changes.affectedProxies();
        parts.stream().filter(part -> !touched.test(part.proxy())).forEach(part -> unaffected.put(part.proxy(), part));
        return unaffected;
    }
}
