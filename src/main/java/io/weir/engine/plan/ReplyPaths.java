package io.weir.engine.plan;

import io.weir.engine.facts.State;
import io.weir.model.Endpoint;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The interfaces on which the targets' replies arrive.
 *
 * @param paths the interface name of each target, kept to detect when {@code interfaces} must be recomputed
 * @param interfaces the interface names; see also {@link #LOOPBACK_ADDRESS}
 */
public record ReplyPaths(Optional<Map<Endpoint, String>> paths, Set<String> interfaces) {

    /** The pseudo interface name for targets on a loopback address. No real interface can have this name. */
    static final String LOOPBACK_ADDRESS = "loopback address";

    static final ReplyPaths UNKNOWN = new ReplyPaths(Optional.empty(), Set.of());

    /** @param changed the BPF map indices of the targets that were added or removed since {@code previous} */
    static ReplyPaths of(State state, ImagePlan previous, Ids ids, Set<Integer> changed) {
        Map<Endpoint, String> paths = state.observed().paths().orElse(null);
        if (paths == null) {
            return UNKNOWN;
        }
        if (changed.isEmpty() && previous.replies().paths.orElse(null) == paths) {
            return previous.replies();
        }
        Set<String> names = new HashSet<>();
        ids.targets().ids().forEach((target, _) -> {
            String name = target.address().isLoopback() ? LOOPBACK_ADDRESS : paths.get(target);
            if (name != null) {
                names.add(name);
            }
        });
        return new ReplyPaths(Optional.of(paths), names);
    }
}
