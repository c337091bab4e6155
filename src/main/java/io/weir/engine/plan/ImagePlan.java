package io.weir.engine.plan;

import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.facts.State;
import io.weir.engine.image.Image;
import io.weir.model.Proxy;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The planned image and its intermediate results. The next plan reuses the results for all parts of the configuration
 * that are still the same objects, so its cost depends on the size of the change.
 *
 * @param basis the state from which the plan was derived
 * @param parts the plan of each proxy, in configuration order
 * @param replies the interfaces on which replies of targets arrive
 * @param retirements the interfaces that stay attached for the connections of former listeners
 */
public record ImagePlan(
        Image image, Ids ids, State basis, List<ProxyPart> parts, ReplyPaths replies, Retirements retirements) {

    /** The initial plan of a process, built from the maps that were read back. */
    public static ImagePlan recovered(Image image, int highestProxy, long now) {
        return new ImagePlan(
                image,
                Ids.recovered(image, highestProxy, now),
                State.UNKNOWN,
                List.of(),
                ReplyPaths.UNKNOWN,
                Retirements.recovered(image, now));
    }

    /** The proxies with their planned weights. */
    public Stream<ProxyStatus> statuses() {
        return parts.stream().map(ProxyPart::status);
    }

    boolean isRecovered() {
        return basis == State.UNKNOWN;
    }

    /** Whether exactly this plan is installed. If so, the maps contain no numbers other than the plan's. */
    boolean isInstalled(Image installed) {
        return !isRecovered()
                && installed.targets() == image.targets()
                && installed.groups() == image.groups()
                && installed.services() == image.services()
                && installed.routes() == image.routes();
    }

    /** The proxy plans that these changes do not affect, keyed by the identity of the proxy object. */
    Map<Proxy, ProxyPart> unaffectedParts(ObservedChanges difference) {
        Map<Proxy, ProxyPart> unaffected = new IdentityHashMap<>(parts.size());
        Predicate<Proxy> touched = difference.touched();
        parts.stream().filter(part -> !touched.test(part.proxy())).forEach(part -> unaffected.put(part.proxy(), part));
        return unaffected;
    }
}
