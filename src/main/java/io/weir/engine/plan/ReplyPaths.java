package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.model.Endpoint;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * Counts how many targets send their replies through each interface.
 *
 * @param paths the interface name of each target. This map is kept to detect when the counts must be recomputed
 * @param targets the number of targets, by interface name; see also {@link #LOOPBACK_ADDRESS}
 */
public record ReplyPaths(Optional<Map<Endpoint, String>> paths, Map<String, Integer> targets) {

    /** The pseudo interface name for targets on a loopback address. No real interface can have this name. */
    static final String LOOPBACK_ADDRESS = "loopback address";

    static final ReplyPaths UNKNOWN = new ReplyPaths(Optional.empty(), Map.of());

    /** @param changed the BPF map indices of the targets that were added or removed since {@code previous} */
    static ReplyPaths of(State state, ImagePlan previous, Ids ids, Set<Integer> changed) {
        if (state.paths().isEmpty()) {
            return UNKNOWN;
        }
        Map<Endpoint, String> paths = state.paths().get();
        ReplyPaths before = previous.replies();
        if (changed.isEmpty() && before.paths.isPresent() && before.paths.get() == paths) {
            return before;
        }
        Map<String, Integer> targets = new HashMap<>();
        ids.targets().ids().forEach((target, _) -> {
            String name = target.address().isLoopback() ? LOOPBACK_ADDRESS : paths.get(target);
            if (name != null) {
                targets.merge(name, 1, Integer::sum);
            }
        });
        return new ReplyPaths(state.paths(), targets);
    }
}
