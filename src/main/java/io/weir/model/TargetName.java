// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * Text with which an operator selects targets, as an alternative to address:port. It can be a bare IP address, a host
 * name with an optional port, or a target's name from the configuration.
 */
public record TargetName(String text) {

    private static final String BRACKETED = "^\\[(.*)]$";
    private static final String NAME_AND_PORT =
            "(?=[^:]*[A-Za-z_-]|[0-9]+$)[A-Za-z0-9._-]{1," + Destination.MAX_HOST_LENGTH + "}(:[0-9]{1,5})?";

    /** Returns empty for invalid text, and for an IP address with a port, which {@link #address} parses. */
    public static Optional<TargetName> of(String text) {
        return IpAddress.tryParse(text.replaceFirst(BRACKETED, "$1"))
                .map(IpAddress::toString)
                .or(() -> text.matches(NAME_AND_PORT) ? Optional.of(text) : Optional.empty())
                .map(TargetName::new);
    }

    /** Parses an address with a port, or a bare address, which stands for all ports. */
    public static Endpoint address(String text) {
        try {
            return Endpoint.withoutPort(text.replaceFirst(BRACKETED, "$1"));
        } catch (IllegalArgumentException hasMore) {
            return Endpoint.parseTarget(text);
        }
    }
}
