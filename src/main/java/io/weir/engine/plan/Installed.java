package io.weir.engine.plan;

import io.weir.engine.image.Image;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;

/**
 * The present state of the data path, which a plan needs to reuse numbers and to detach interfaces safely.
 *
 * @param image the contents of the maps; numbers that are in use there are not reused
 * @param idleTargets indices of targets without flows
 * @param oldestFlows the age of each proxy's oldest flow, by the proxy's number; a call walks the flow table
 * @param checksRetiring whether it is time to check if retiring interfaces still have connections
 */
public record Installed(
        Image image, Set<Integer> idleTargets, Supplier<Map<Integer, Duration>> oldestFlows, boolean checksRetiring) {

    /** A data path without flows. */
    static Installed unused(Image image) {
        return new Installed(image, Set.of(), Map::of, false);
    }
}
