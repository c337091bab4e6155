// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Value;
import io.weir.model.DisjointPorts;
import io.weir.model.PortRange;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Value parsers that several configuration sections share. A separate class avoids static initialization cycles. */
final class CommonKinds {

    static final String NAME_HINT = "names are 1 to 64 of A-Z a-z 0-9 . _ -";
    static final Kind<String> NAME = Kind.text(Proxy.NAME_PATTERN, NAME_HINT);
    static final Kind<String> URL_PATH = Kind.text("/\\S*", "a path begins with /");
    static final Kind<Duration> TIMEOUT = Kind.seconds(1, ProxyOption.MAX_TIMEOUT_SECONDS);

    static final String RANGES_HINT = "write a vector of ports and ranges such as [443 \"10000-10100\"]";

    /** Parses a single port, which is a number, or a range, which is a string such as "10000-10100". */
    static final Kind<PortRange> PORT_RANGE = Kind.of(CommonKinds::range, CommonKinds::write, () -> {
        Map<String, Object> text = JsonSchema.type("string", "pattern", "^[0-9]+-[0-9]+$");
        return Map.of("oneOf", List.of(Kind.PORT.schema(), text));
    });

    static final Kind<List<PortRange>> PORT_RANGES =
            Kind.nonEmptyVectorOf(PORT_RANGE, RANGES_HINT).withReader(CommonKinds::disjointRanges);

    private CommonKinds() {}

    /**
     * Returns {@code Optional.empty()} for an empty list, so that the key is omitted when the configuration is written.
     */
    static <T> Optional<List<T>> nonEmpty(List<T> list) {
        return Optional.of(list).filter(all -> !all.isEmpty());
    }

    private static Optional<PortRange> range(Value value) {
        if (!(value.edn() instanceof Edn.Text(String text, int _)) || !isRange(value)) {
            return Kind.PORT.read(value).map(PortRange::of);
        }
        try {
            return Optional.of(PortRange.parse(text));
        } catch (IllegalArgumentException invalid) {
            return value.refuse(Excerpt.of(invalid));
        }
    }

    static boolean isRange(Value value) {
        return value.edn() instanceof Edn.Text(String text, int _) && text.matches("[0-9\\s]+-[0-9\\s]+");
    }

    private static Object write(PortRange range) {
        return range.isOnePort() ? range.first() : range.toString();
    }

    private static Optional<List<PortRange>> disjointRanges(Value value) {
        DisjointPorts<PortRange> seen = new DisjointPorts<>();
        Kind<PortRange> disjoint = PORT_RANGE.checked((item, range) -> {
            Optional<PortRange> other = seen.add(range, range);
            return other.isPresent()
                    ? item.refuse(range + " overlaps " + other.get() + "; list each port once")
                    : Optional.of(range);
        });
        return Kind.nonEmptyVectorOf(disjoint, RANGES_HINT).read(value);
    }
}
