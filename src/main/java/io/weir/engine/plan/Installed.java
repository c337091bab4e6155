package io.weir.engine.plan;

import io.weir.engine.image.Image;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The current state of the data path, which a plan needs to reuse numbers and detach interfaces safely.
 *
 * @param image the contents of the maps. Numbers that are in use there are not reused
 * @param idleTargets the indices of targets without flows
 * @param oldestFlows supplies the age of each proxy's oldest flow, by proxy number. Each call walks the flow table
 * @param checksRetiring whether it is time to check if retiring interfaces still have connections
 */
public record Installed(
        Image image, Set<Integer> idleTargets, Supplier<Map<Integer, Duration>> oldestFlows, boolean checksRetiring) {

    /** A data path without flows. */
    static Installed unused(Image image) {
        return new Installed(image, Set.of(), Map::of, false);
    }
}
