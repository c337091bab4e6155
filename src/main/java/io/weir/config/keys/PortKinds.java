package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.edn.Excerpt;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Reader;
import io.weir.config.schema.Value;
import io.weir.model.DisjointPorts;
import io.weir.model.PortRange;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Parses listener ports. A single port is a number, and a range is a string such as "10000-10100". */
final class PortKinds {

    static final String RANGES = "write a vector of ports and ranges such as [443 \"10000-10100\"]";

    private static final Kind<Integer> PORT = Kind.port();

    /** Parses a single port or a port range. */
    static final Kind<PortRange> RANGE = Kind.of(PortKinds::range, PortKinds::write, () -> {
        Map<String, Object> text = JsonSchema.type("string", "pattern", "^[0-9]+-[0-9]+$");
        return Map.of("oneOf", List.of(PORT.schema(), text));
    });

    /** Parses a vector of ports and port ranges that do not overlap. */
    static final Kind<List<PortRange>> SEVERAL = Kind.atLeastOne(distinct(), RANGES);

    private PortKinds() {}

    private static Optional<PortRange> range(Value value) {
        if (!(value.edn() instanceof Edn.Text(String text, int _)) || !isRange(value)) {
            return PORT.read(value).map(PortRange::of);
        }
        try {
            return Optional.of(PortRange.parse(text));
        } catch (IllegalArgumentException refused) {
            return value.refuse(Excerpt.of(refused));
        }
    }

    /** Whether the value looks like a range rather than a single port. */
    static boolean isRange(Value value) {
        return value.edn() instanceof Edn.Text(String text, int _) && text.matches("[0-9\\s]+-[0-9\\s]+");
    }

    private static Object write(PortRange range) {
        return range.isOnePort() ? range.first() : range.toString();
    }

    private static Kind<List<PortRange>> distinct() {
        Reader<List<PortRange>> reader = value -> {
            DisjointPorts<PortRange> seen = new DisjointPorts<>();
            return Kind.vectorOf(RANGE.checked((item, found) -> apart(item, found, seen)), RANGES)
                    .read(value);
        };
        Kind<List<PortRange>> any = Kind.vectorOf(RANGE, RANGES);
        return Kind.of(reader, any::write, any::schema);
    }

    private static Optional<PortRange> apart(Value item, PortRange found, DisjointPorts<PortRange> seen) {
        Optional<PortRange> other = seen.add(found, found);
        return other.isPresent()
                ? item.refuse(found + " has ports that " + other.get() + " has already; once is enough")
                : Optional.of(found);
    }
}
