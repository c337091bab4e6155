// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * A command argument that selects targets. It can be an IP address ({@code 10.0.0.1}), a host name ({@code app.example}
 * or {@code app.example:80}), or a target's configured name.
 */
public record TargetName(String text) {

    private static final String BRACKETED = "^\\[(.*)]$";
    private static final String NAME_AND_PORT =
            "(?=[^:]*[A-Za-z_-]|[0-9]+$)[A-Za-z0-9._-]{1," + Destination.MAX_HOST_LENGTH + "}(:[0-9]{1,5})?";

    /** Parses text such as "web1", "web1:80" or "10.0.0.1". For an IP address with a port, use {@link #address}. */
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
        } catch (IllegalArgumentException notBareAddress) {
            return Endpoint.parseTarget(text);
        }
    }
}
