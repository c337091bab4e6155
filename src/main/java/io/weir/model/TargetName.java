// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * Text with which an operator selects targets, as an alternative to address:port. It can be a bare IP address, a host
 * name with an optional port, or a target's name from the configuration.
 */
public record TargetName(String text) {
    /**
     * Parses the text. A bare IP address is normalized. Returns empty if the text is invalid. Also returns empty for an
     * IP address with a port; use {@link #address} for that.
     */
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

    /** Parses an address with a port, or a bare address, which stands for all ports. */
    public static Endpoint address(String text) {
        try {
            return Endpoint.withoutPort(text.replaceFirst("^\\[(.*)]$", "$1"));
        } catch (IllegalArgumentException hasMore) {
            return Endpoint.parseTarget(text);
        }
    }
}
