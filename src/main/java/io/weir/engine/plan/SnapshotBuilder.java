package io.weir.engine.plan;

import io.weir.engine.BackupMarks;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.engine.Snapshot.TargetStatus;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.engine.image.Dataplane;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

public final class SnapshotBuilder {

    private static final String RETIRING = "no listener is left; it is detached when its connections have ended";

    private SnapshotBuilder() {}

    /** The successful attachments and the attach errors, both by interface name. */
    public record HookOutcome(Map<String, Dataplane.Attachment> attached, Map<String, String> failures) {}

    public static Map<Integer, String> proxyNames(ImagePlan plan) {
        Map<Integer, String> names = new HashMap<>();
        plan.parts().forEach(part -> names.put(part.number(), part.proxy().name()));
        return Collections.unmodifiableMap(names);
    }

    /** Builds a proxy's status. The route lists are not copied, because a proxy can have ten thousand routes. */
    static ProxyStatus proxy(
            Proxy proxy,
            int number,
            GroupPart defaultGroup,
            List<RoutePart.OfSource> routes,
            List<RoutePart.OfName> sniRoutes,
            Optional<ProxyPart> before) {
        // If the routes have not changed, reuse the same list object, which makes snapshots quick to compare.
        boolean hasSameRoutes = before.isPresent() && before.get().routes() == routes;
        return new ProxyStatus(
                proxy,
                number,
                defaultGroup.status(),
                hasSameRoutes ? before.get().status().routes() : MappedList.of(routes, RoutePart.OfSource::status),
                MappedList.of(sniRoutes, RoutePart.OfName::status));
    }

    /** @param indices the index of each of the plan's targets in the BPF map, or 0 if it has none */
    static List<TargetStatus> targets(GroupPlan plan, int[] indices) {
        TargetStatus[] statuses = new TargetStatus[indices.length];
        for (int i = 0; i < indices.length; i++) {
            GroupPlan.PlannedTarget target = plan.targets().get(i);
            statuses[i] = new TargetStatus(
                    target.target(),
                    target.endpoint(),
                    indices[i],
                    target.effective().weight(),
                    target.effective().reason());
        }
        List<TargetStatus> targets = List.of(statuses);
        return plan.backups().isEmpty() ? targets : BackupMarks.attach(targets, plan.backups());
    }

    public static List<HookStatus> hooks(State state, ImagePlan plan, HookOutcome outcome) {
        Map<String, Set<Purpose>> purposes = Hooks.purposes(state, plan.replies());
        plan.image().hooks().keySet().forEach(name -> purposes.putIfAbsent(name, Set.of()));
        List<HookStatus> hooks = new ArrayList<>();
        purposes.forEach((name, why) -> hooks.add(hook(name, why, state, outcome, plan.retirements())));
        return List.copyOf(hooks);
    }

    private static HookStatus hook(
            String name, Set<Purpose> purposes, State state, HookOutcome outcome, Retirements retirements) {
        int index = Hooks.link(state, name).map(Event.Link::index).orElse(0);
        if (index == 0) {
            Optional<Dataplane.Attachment> renamed =
                    Optional.ofNullable(outcome.attached().get(name));
            return new HookStatus(
                    name,
                    purposes,
                    0,
                    renamed.map(Dataplane.Attachment::mode),
                    renamed.isPresent()
                            ? "the interface was renamed: correct the configuration"
                            : "there is no interface of this name");
        }
        if (Boolean.FALSE.equals(state.overrides().get(name))) {
            return new HookStatus(name, purposes, index, Optional.empty(), "detached by the operator");
        }
        String failure = outcome.failures().get(name);
        if (failure != null) {
            return new HookStatus(name, purposes, index, Optional.empty(), failure);
        }
        Dataplane.Attachment attachment = outcome.attached().get(name);
        if (attachment == null) {
            return new HookStatus(name, purposes, index, Optional.empty(), "not attached yet");
        }
        String why = retirements.since().containsKey(index) ? RETIRING : attachment.why();
        return new HookStatus(name, purposes, index, Optional.of(attachment.mode()), why);
    }
}
