// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * A source NAT address that a proxy uses for some of its targets.
 *
 * @param address the source address; empty if there is no route to the targets
 * @param targets the number of targets for which the address is used
 */
public record SourceUse(String proxy, Optional<IpAddress> address, Origin origin, int targets) {

    public enum Origin {
        LISTED("it is in :source-addresses"),
        VIP("the VIP lies in the targets' network"),
        HOST("it is this host's address on the route to the targets"),
        NO_ROUTE("this host has no route to the targets");

        private final String text;

        Origin(String text) {
            this.text = text;
        }

        public String text() {
            return text;
        }
    }
}
