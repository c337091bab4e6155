// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.Kind;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Kinds that the keys of several parts have. Those parts contain each other, so none of them can hold these while it is initialized. */
final class CommonKinds {

    static final String NAMES = "names are 1 to 64 of A-Z a-z 0-9 . _ -";
    static final Kind<String> NAME = Kind.text(Proxy.NAME_PATTERN, NAMES);
    static final Kind<Duration> TIMEOUT = Kind.seconds(1, ProxyOption.MAX_TIMEOUT_SECONDS);

    private CommonKinds() {}

    /** An empty list is not written. */
    static <T> Optional<List<T>> some(List<T> list) {
        return Optional.of(list).filter(all -> !all.isEmpty());
    }
}
