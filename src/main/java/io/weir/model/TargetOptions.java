// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * What a {@link Group} says about one of its targets.
 *
 * @param name what operators call it, 1 to 64 of {@code [A-Za-z0-9._-]}
 * @param backup whether it serves only while too few others can
 * @param maxConnections at which it gets no new one, counted over all proxies of this node; 0: no limit
 */
public record TargetOptions(Optional<String> name, boolean backup, int maxConnections) {
    public static final TargetOptions NONE = new TargetOptions(Optional.empty(), false, 0);

    public static final String NAME = Proxy.NAME_PATTERN;

    public TargetOptions {
        if (name.filter(text -> !text.matches(NAME)).isPresent() || maxConnections < 0) {
            throw new IllegalArgumentException(
                    "a target's name is 1 to 64 of [A-Za-z0-9._-], and its limit is not negative");
        }
    }
}
