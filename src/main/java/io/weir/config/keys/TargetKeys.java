package io.weir.config.keys;

import io.weir.config.schema.AddressText;
import io.weir.config.schema.HostName;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.config.schema.Value;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.PortRange;
import io.weir.model.Target;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** The keys of a target. {@link GroupKind} reads them, because the valid weights depend on the number of targets in the group. */
public final class TargetKeys {

    static final String ALLOWED = "a target is a map such as {:ip \"10.0.0.1\" :port 8080}, or a vector of such maps";

    private static final Duration DNS_REFRESH = Duration.ofSeconds(30);

    private static final Kind<Integer> PORT = Kind.port();
    private static final Kind<Integer> PERCENT = Kind.whole("weights are", 1, 100);
    private static final Kind<Integer> SHARE = Kind.whole("weights are", 1, 65535);
    private static final Kind<Duration> REFRESH = Kind.seconds(1, 86_400);
    private static final Kind<String> HOST = Kind.parsed(TargetKeys::host, "write a DNS name as a string");

    /** An address with a placeholder port, because the port has its own key. */
    private static final Kind<Endpoint> ADDRESS = Kind.parsed(
                    TargetKeys::address, Endpoint::scopedAddress, "write an IPv4 or IPv6 address as a string")
            .checked(TargetKeys::refuseNoHost);

    /** For writing, and for the schema. {@link #read} needs the size of the group. */
    public static final Structure<Target> STRUCTURE = Structure.<Target>of(
                    ALLOWED,
                    keys -> read(keys, Group.MAX_TARGETS, HealthCheckKeys.STRUCTURE, List.of())
                            .target())
            .first("ip", "host")
            .named(
                    "Target",
                    JsonSchema.inOrder(
                            "oneOf",
                            JsonSchema.either("ip", "host"),
                            "description",
                            "An address, or a DNS name; among several targets each has a weight"));

    private TargetKeys() {}

    private static Endpoint address(String text) {
        return AddressText.parse(text, ip -> Endpoint.of(ip, 1), "write it as :host");
    }

    private static String host(String text) {
        if (AddressText.isAddress(text)) {
            throw new IllegalArgumentException("'" + text + "' is an address: write it as :ip");
        }
        return HostName.parse(text);
    }

    /** The parts of a target; those with errors are empty. */
    record Draft(
            Keys<Target> keys,
            Optional<Destination> destination,
            Optional<Integer> weight,
            Optional<HealthCheck> check) {

        Optional<Target> target() {
            return destination.flatMap(place -> weight.map(share -> new Target(place, share, check)));
        }
    }

    /**
     * @param size how many targets the group has
     * @param listener the ports of the listener, if it has several
     */
    static Draft read(Keys<Target> keys, int size, Kind<HealthCheck> healthCheck, List<PortRange> listener) {
        Optional<Integer> port = port(keys, listener);
        Optional<Destination> destination = destination(keys, port);
        Optional<Integer> weight = weight(keys, size);
        Optional<HealthCheck> check = keys.key("health-check", "HEALTH-CHECK of this target")
                .maybe(healthCheck, "the settings'", Target::healthCheck);
        keys.close();
        return new Draft(keys, destination, weight, check);
    }

    /** 0 for the port that the client asked for. */
    private static Optional<Integer> port(Keys<Target> keys, List<PortRange> listener) {
        Optional<Integer> port = keys.key("port", "where it listens")
                .maybe(
                        Kind.of(value -> portOrSame(value, listener), PORT::write, PORT::schema),
                        "with several ports in `:listen`, the one that the client asked for",
                        target -> Optional.of(target.destination().port()).filter(number -> number != 0));
        if (keys.has("port")) {
            return port;
        }
        return listener.isEmpty() ? keys.refuse("port", "is missing; ports are 1-65535") : Optional.of(0);
    }

    /** The listener's own range says that each port leads to the same one. */
    private static Optional<Integer> portOrSame(Value value, List<PortRange> listener) {
        if (!PortKinds.isRange(value)) {
            return PORT.read(value);
        }
        return PortKinds.RANGE
                .read(value)
                .flatMap(range -> List.of(range).equals(listener)
                        ? Optional.of(0)
                        : value.refuse(
                                "found " + range + "; a target has one port, or none, and then gets the port that the"
                                        + " client asked for: leave :port out, and give the range to :listen"));
    }

    private static Optional<Integer> weight(Keys<Target> keys, int size) {
        boolean percent = size <= Group.MAX_PERCENT_TARGETS;
        Optional<Integer> weight = keys.key("weight", "share of new connections")
                .maybe(percent ? PERCENT : SHARE, "one target needs none", target -> Optional.of(target.weight()));
        if (size == 1) {
            return weight.or(() -> Optional.of(100));
        }
        return keys.has("weight")
                ? weight
                : keys.refuse(
                        "weight",
                        "is missing; each of several targets has a weight, "
                                + (percent ? "1-100, in all 100" : "1-65535"));
    }

    private static Optional<Destination> destination(Keys<Target> keys, Optional<Integer> port) {
        Optional<Endpoint> address = keys.key("ip", "IPv4 or IPv6 address")
                .maybe(
                        ADDRESS,
                        "this or `:host`",
                        target -> target.destination() instanceof Destination.Fixed fixed
                                ? Optional.of(fixed.endpoint())
                                : Optional.empty());
        Optional<String> host = keys.key("host", "DNS name: each A and AAAA record is a target")
                .maybe(HOST, "this or `:ip`", target -> named(target).map(Destination.Named::host));
        Optional<Duration> refresh = keys.key("dns-refresh-seconds", "how often the name is resolved")
                .maybe(
                        REFRESH,
                        "" + DNS_REFRESH.toSeconds(),
                        target -> named(target).map(Destination.Named::refresh));
        if (keys.has("ip") == keys.has("host")) {
            return keys.refuse(
                    keys.has("ip")
                            ? "found both :ip and :host; a target has one of them"
                            : "found neither :ip nor :host; a target has one of them");
        }
        if (keys.has("ip") && refresh.isPresent()) {
            keys.refuse("dns-refresh-seconds", "only a target with a :host is resolved");
        }
        Optional<Destination> fixed = address.flatMap(
                found -> port.map(at -> new Destination.Fixed(new Endpoint(found.address(), found.zone(), at))));
        return fixed.or(() ->
                host.flatMap(name -> port.map(at -> new Destination.Named(name, at, refresh.orElse(DNS_REFRESH)))));
    }

    private static Optional<Destination.Named> named(Target target) {
        return target.destination() instanceof Destination.Named named ? Optional.of(named) : Optional.empty();
    }

    public static Optional<Endpoint> refuseNoHost(Value value, Endpoint found) {
        return Kind.isOfOneHost(found.address())
                ? Optional.of(found)
                : value.refuse(found.address() + " is the address of no host; a target is one host");
    }
}
