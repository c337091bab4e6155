package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.model.Endpoint;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Counts how many targets send their replies through each interface.
 *
 * @param paths the interface of each target. All targets are counted again when this map is replaced by another object
 * @param targets the number of targets, by interface name; see also {@link #LOOPBACK_ADDRESS}
 */
public record ReplyPaths(Optional<Map<Endpoint, String>> paths, Map<String, Integer> targets) {

    /** The name under which targets on a loopback address are counted. No interface can have it. */
    static final String LOOPBACK_ADDRESS = "loopback address";

    static final ReplyPaths UNKNOWN = new ReplyPaths(Optional.empty(), Map.of());

    /** @param changed the map indices of the targets that were added or removed */
    static ReplyPaths of(State state, ImagePlan previous, Ids ids, Set<Integer> changed) {
        if (state.paths().isEmpty()) {
            return UNKNOWN;
        }
        Map<Endpoint, String> paths = state.paths().get();
        ReplyPaths before = previous.replies();
        if (before.paths.isEmpty() || before.paths.get() != paths) {
            Map<String, Integer> targets = new HashMap<>();
            ids.targets().ids().forEach((endpoint, target) -> count(targets, pathOf(endpoint, paths), 1));
            return new ReplyPaths(state.paths(), targets);
        }
        if (changed.isEmpty()) {
            return before;
        }
        Map<String, Integer> targets = new HashMap<>(before.targets);
        for (int index : changed) {
            Endpoint old = previous.ids().targets().endpoints().get(index);
            Endpoint present = ids.targets().endpoints().get(index);
            count(targets, old == null ? null : pathOf(old, paths), -1);
            count(targets, present == null ? null : pathOf(present, paths), 1);
        }
        return new ReplyPaths(state.paths(), targets);
    }

    private static @Nullable String pathOf(Endpoint target, Map<Endpoint, String> paths) {
        return target.address().isLoopback() ? LOOPBACK_ADDRESS : paths.get(target);
    }

    private static void count(Map<String, Integer> targets, @Nullable String name, int more) {
        if (name != null) {
            targets.merge(name, more, (have, change) -> have + change == 0 ? null : have + change);
        }
    }
}
