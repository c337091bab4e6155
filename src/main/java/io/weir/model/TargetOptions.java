// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.Optional;

/**
 * The options of one target in a {@link Group}.
 *
 * @param name a name for operators; it has 1 to 64 characters from {@code [A-Za-z0-9._-]}
 * @param backup whether the target is used only while too few regular targets are available
 * @param maxConnections the target's connection limit, counted over all proxies of this node; 0 for no limit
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
