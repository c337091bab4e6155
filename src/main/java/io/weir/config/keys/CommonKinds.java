// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.schema.Kind;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Shared value types. They are in their own class to avoid static initialization cycles between the key classes. */
final class CommonKinds {

    static final String NAMES = "names are 1 to 64 of A-Z a-z 0-9 . _ -";
    static final Kind<String> NAME = Kind.text(Proxy.NAME_PATTERN, NAMES);
    static final Kind<Duration> TIMEOUT = Kind.seconds(1, ProxyOption.MAX_TIMEOUT_SECONDS);

    private CommonKinds() {}

    /** Wraps a list in an Optional that is empty for an empty list, so that the key is omitted from the output. */
    static <T> Optional<List<T>> some(List<T> list) {
        return Optional.of(list).filter(all -> !all.isEmpty());
    }
}
