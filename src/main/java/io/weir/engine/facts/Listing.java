// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import io.weir.model.Endpoint;
import io.weir.model.Target;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The targets that one {@link io.weir.model.TargetSource} lists.
 *
 * @param members the targets, sorted by tier and then by endpoint. Each endpoint occurs once
 * @param former recently removed targets. They keep their drains and overrides, in case the source lists them again
 */
public record Listing(List<Member> members, Set<Endpoint> former) {

    public static final Listing EMPTY = new Listing(List.of(), Set.of());

    /** The weight of a discovered target if its source specifies none. */
    public static final int DEFAULT_WEIGHT = 100;

    public Listing {
        members = List.copyOf(members);
        former = Set.copyOf(former);
    }

    /**
     * @param tier the rank of the target's SRV priority: 0 for primary targets, 1 for the first backups, and so on
     * @param host the target's host name, as given in the SRV record or the target file
     */
    public record Member(Endpoint endpoint, int weight, int tier, Optional<String> host) {

        /**
         * Converts this discovered server to a target. {@code source} is the configured SRV or file entry. That entry's
         * weight is a percentage: 50 halves the server's weight.
         */
        public Target asTarget(Target source) {
            long scaled = Math.ceilDiv((long) weight * source.weight(), 100);
            return new Target(source.destination(), (int) Math.min(scaled, Target.MAX_WEIGHT), source.healthCheck());
        }
    }
}
