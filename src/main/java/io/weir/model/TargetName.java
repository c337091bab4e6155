// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/** What operators may call targets besides an address with a port: a host's address, a host name with or without a port, or a target's own name. */
public record TargetName(String text) {
    /** Empty for an address with a port, and for what is none of these. An address gets its usual notation. */
    public static Optional<TargetName> of(String text) {
        try {
            return Optional.of(new TargetName(
                    IpAddress.parse(text.replaceFirst("^\\[(.*)]$", "$1")).toString()));
        } catch (IllegalArgumentException noAddress) {
            return Optional.of(new TargetName(text))
                    .filter(_ -> text.matches("(?=[^:]*[A-Za-z_-]|[0-9]+$)[A-Za-z0-9._-]{1,"
                            + Destination.MAX_HOST_LENGTH + "}(:[0-9]{1,5})?"));
        }
    }

    /** An address with a port, or without one for all its ports. */
    public static Endpoint address(String text) {
        try {
            return Endpoint.withoutPort(text.replaceFirst("^\\[(.*)]$", "$1"));
        } catch (IllegalArgumentException hasMore) {
            return Endpoint.parseTarget(text);
        }
    }
}
