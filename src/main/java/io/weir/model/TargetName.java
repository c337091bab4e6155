// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * Selects targets in an operator's command. The text is an IP address without a port, a host name with an optional
 * port, or a target's configured name.
 */
public record TargetName(String text) {

    private static final String BRACKETED = "^\\[(.*)]$";
    private static final String NAME_AND_PORT =
            "(?=[^:]*[A-Za-z_-]|[0-9]+$)[A-Za-z0-9._-]{1," + Destination.MAX_HOST_LENGTH + "}(:[0-9]{1,5})?";

    /** Parses a target's name; empty if it is invalid. For an IP address with a port, use {@link #address}. */
    public static Optional<TargetName> of(String text) {
        return IpAddress.tryParse(text.replaceFirst(BRACKETED, "$1"))
                .map(IpAddress::toString)
                .or(() -> text.matches(NAME_AND_PORT) ? Optional.of(text) : Optional.empty())
                .map(TargetName::new);
    }

    /** Parses an IP address with an optional port. An address without a port matches all ports. */
    public static Endpoint address(String text) {
        try {
            return Endpoint.withoutPort(text.replaceFirst(BRACKETED, "$1"));
        } catch (IllegalArgumentException hasMore) {
            return Endpoint.parseTarget(text);
        }
    }
}
