package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.AddressText;
import io.weir.config.schema.HostName;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.config.schema.Value;
import io.weir.model.AdvisingException;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.model.TargetOptions;
import io.weir.model.TargetSource;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Declares the configuration keys of a target. An instance parses the targets of one proxy. */
public final class TargetKeys {

    static final String HINT =
            "a target is a string such as \"10.0.0.1:8080\" or a map such as {:ip \"10.0.0.1\" :port 8080}, or a vector of them";

    private static final Duration DNS_REFRESH = Duration.ofSeconds(30);

    private static final String DNS_REFRESH_TEXT = Long.toString(DNS_REFRESH.toSeconds());
    private static final Kind<Integer> WEIGHT = Kind.integer("weights are", 0, Target.MAX_WEIGHT);
    public static final int DEFAULT_WEIGHT = 100;

    private static final Kind<Integer> CONNECTIONS = Kind.integer("connection limits are", 1, Settings.MAX_CONNECTIONS);

    private static final Pattern NUMERIC = Pattern.compile("[0-9./ ]+");

    /** The short form of a target: a host name or address (IPv6 in brackets), with an optional port. */
    private static final Pattern SHORT_FORM =
            Pattern.compile("(?:\\[(?<v6>[^\\]]+)]|(?<host>[^:\\[\\]]+))(?::(?<port>[0-9]{1,9}))?");

    private static final Kind<Duration> REFRESH = Kind.seconds(1, 86_400);
    private static final Kind<String> HOST = Kind.parsed(TargetKeys::host, "write a DNS name as a string");

    /** Parses a target's address into an endpoint with a dummy port. The real port comes from {@code :port}. */
    private static final Kind<Endpoint> ADDRESS = Kind.parsed(
                    TargetKeys::address, Endpoint::scopedAddress, "write an IPv4 or IPv6 address as a string")
            .unicast(Endpoint::address, "a target must be a unicast address");

    private static final Kind<TargetSource> SRV = Kind.parsed(
            name -> TargetSource.srv(HostName.parse(name)),
            TargetSource::location,
            "write a DNS name such as \"_pg._tcp.example.com\"");

    private static final Kind<TargetSource> FILE = Kind.path()
            .checked(TargetKeys::refuseInvalidPath)
            .as(TargetSource::file, source -> Path.of(source.location()));

    /** The keys that say where a target is. A target has exactly one of them. */
    private static final List<String> DESTINATION_KEYS = List.of("ip", "host", "srv", "file");

    public record Member(Target target, TargetOptions options, boolean isOptional) {}

    /** Only for serializing targets and generating their JSON schema. To parse a target, use {@link #read}. */
    public static final Structure<Member> STRUCTURE = Structure.<Member>of(
                    HINT,
                    keys -> new TargetKeys(HealthCheck.DEFAULT, Optional.empty())
                            .read(keys)
                            .member())
            .withKeysFirst(DESTINATION_KEYS)
            .named("Target", schemaRules());

    private final Kind<HealthCheck> healthCheck;
    private final Kind<Integer> ports = Kind.PORT.withReader(this::portOrSame);

    /** The ports that the proxy listens on, if it has more than one. Otherwise empty. */
    private final List<PortRange> listenerPorts;

    TargetKeys(HealthCheck healthDefaults, Optional<Listen> listen) {
        this.healthCheck = HealthCheckKeys.STRUCTURE.withDefaults(healthDefaults);
        this.listenerPorts = listen.filter(Listen::hasPorts).map(Listen::ports).orElse(List.of());
    }

    private static Map<String, Object> schemaRules() {
        Map<String, Object> rules = JsonSchema.exactlyOneOf(DESTINATION_KEYS);
        rules.put(
                "description",
                "An address, a DNS name, SRV records or a file of targets; in a group all targets have a weight, or none");
        return rules;
    }

    private static Endpoint address(String text) {
        return AddressText.parse(text, ip -> Endpoint.of(ip, 1), "write it as :host");
    }

    private static String host(String text) {
        if (AddressText.isAddress(text)) {
            throw new AdvisingException("'" + text + "' is an address: write it as :ip");
        }
        return HostName.parse(text);
    }

    /** A target while it is being parsed. A field is empty if its value was invalid. */
    record Draft(
            Keys<Member> keys, Optional<Destination> destination, TargetOptions options, Optional<Member> member) {}

    /** Converts a target in its short form, such as "10.0.0.1:80", to the equivalent map. */
    static Optional<Value> expand(Value value) {
        if (!(value.edn() instanceof Edn.Text(String text, int line))) {
            return Optional.of(value);
        }
        Matcher parts = SHORT_FORM.matcher(text);
        if (!parts.matches()) {
            return value.refuseFor(
                    "write a target as \"10.0.0.1:8080\", \"[2001:db8::1]:8080\" or \"db.example.com:5432\"");
        }
        String host = parts.group(parts.group("v6") == null ? "host" : "v6");
        List<Edn.Entry> entries = new ArrayList<>();
        String key = parts.group("v6") != null || NUMERIC.matcher(host).matches() ? "ip" : "host";
        entries.add(new Edn.Entry(key, new Edn.Text(host, line)));
        if (parts.group("port") != null) {
            entries.add(new Edn.Entry("port", new Edn.Int(Long.parseLong(parts.group("port")), line)));
        }
        return Optional.of(value.with(new Edn.Table(entries, line)));
    }

    Draft read(Keys<Member> member) {
        Keys<Target> keys = member.part(Member::target);
        Optional<Destination> destination = destination(keys, port(keys));
        Optional<Integer> weight = keys.key(
                        "weight", "relative share of new connections; set it on all targets of a group or on none")
                .maybe(WEIGHT, "equal shares", target -> Optional.of(target.weight()));
        Optional<HealthCheck> check = keys.key("health-check", "this target's HEALTH-CHECK")
                .maybe(healthCheck, "the proxy's check", Target::healthCheck);
        TargetOptions options = options(member.part(Member::options));
        boolean isOptional = member.key(
                        "optional", "accept the configuration even if `:host`, `:srv` or `:file` yields no address")
                .omitDefault(Kind.FLAG, false, "`false`", Member::isOptional);
        keys.close();
        if (isOptional && keys.has("ip")) {
            keys.refuse("optional", "only a target with a :host, :srv or :file can lack an address; leave it out");
        }
        if (destination.isEmpty() || (keys.has("weight") && weight.isEmpty())) {
            return new Draft(member, destination, options, Optional.empty());
        }
        Target parsed = new Target(destination.get(), weight.orElse(DEFAULT_WEIGHT), check);
        return new Draft(member, destination, options, Optional.of(new Member(parsed, options, isOptional)));
    }

    private static TargetOptions options(Keys<TargetOptions> keys) {
        return new TargetOptions(
                keys.key("name", "name for `weir status` and `weir drain`")
                        .maybe(CommonKinds.NAME, "none", TargetOptions::name),
                keys.key("backup", "makes this a backup target, see `:min-targets`")
                        .omitDefault(Kind.FLAG, false, "`false`", TargetOptions::backup),
                keys.key("max-connections", "the target's connection limit on this node, across all proxies")
                        .omitDefault(CONNECTIONS, 0, "no limit", TargetOptions::maxConnections));
    }

    /** Reads the port. 0 means the port that the client connected to. */
    private Optional<Integer> port(Keys<Target> keys) {
        Optional<Integer> port = keys.key("port", "the server's TCP or UDP port")
                .maybe(
                        ports,
                        "required, unless the proxy has several ports",
                        target -> Optional.of(target.destination().port()).filter(number -> number != 0));
        if (keys.has("srv") || keys.has("file")) {
            return keys.has("port")
                    ? keys.refuse("port", "the SRV records or the file give each target its port; leave it out")
                    : Optional.of(0);
        }
        if (keys.has("port")) {
            return port;
        }
        return listenerPorts.isEmpty()
                ? keys.refuse("port", "is missing; ports are 1-" + PortRange.MAX_PORT)
                : Optional.of(0);
    }

    /**
     * Reads a target's :port. A range is valid only if it equals the listener's range. Such a target receives each
     * connection on the port that the client connected to, which is represented as port 0.
     */
    private Optional<Integer> portOrSame(Value value) {
        if (!CommonKinds.isRange(value)) {
            return Kind.PORT.read(value);
        }
        Optional<PortRange> range = CommonKinds.PORT_RANGE.read(value);
        if (range.isPresent() && !List.of(range.get()).equals(listenerPorts)) {
            return value.refuse("found " + range.get() + "; a target has one port, or none, and then gets the port"
                    + " that the client asked for: leave :port out, and give the range to :listen");
        }
        return range.map(_ -> 0);
    }

    private static Optional<Destination> destination(Keys<Target> keys, Optional<Integer> port) {
        Optional<Endpoint> address = keys.key(
                        "ip", "IPv4 or IPv6 address; write a link-local address as `fe80::1%eth0`")
                .maybe(ADDRESS, "required unless `:host`, `:srv` or `:file` is set", TargetKeys::endpoint);
        Optional<String> host = keys.key("host", "DNS name; its addresses become targets and share the weight equally")
                .maybe(HOST, "none", TargetKeys::hostName);
        Optional<TargetSource> srv = keys.key("srv", "DNS name whose SRV records list the targets")
                .maybe(SRV, "none", target -> source(target, TargetSource.Kind.SRV));
        Optional<TargetSource> file = keys.key("file", "watched file that lists the targets")
                .maybe(FILE, "none", target -> source(target, TargetSource.Kind.FILE));
        Optional<Duration> refresh = keys.key(
                        "dns-refresh-seconds", "time between DNS lookups; a failed lookup keeps the previous addresses")
                .maybe(REFRESH, DNS_REFRESH_TEXT, target -> named(target).map(Destination.Named::refresh));
        List<String> present = new ArrayList<>();
        for (String key : DESTINATION_KEYS) {
            if (keys.has(key)) {
                present.add(key);
            }
        }
        if (present.isEmpty()) {
            return keys.refuse("found neither :ip nor :host; a target needs one of them, or :srv or :file");
        }
        if (present.size() > 1) {
            return keys.refuse("found both :" + present.get(0) + " and :" + present.get(1) + "; use only one of them");
        }
        if (keys.has("ip") && refresh.isPresent()) {
            keys.refuse("dns-refresh-seconds", "only a target with a :host is resolved");
        }
        if (address.isPresent() && port.isPresent()) {
            return Optional.of(new Destination.Fixed(
                    new Endpoint(address.get().address(), address.get().zone(), port.get())));
        }
        return srv.or(() -> file)
                .<Destination>map(source -> source.destination(refresh.orElse(DNS_REFRESH)))
                .or(() -> host.flatMap(
                        name -> port.map(number -> new Destination.Named(name, number, refresh.orElse(DNS_REFRESH)))));
    }

    private static Optional<TargetSource> source(Target target, TargetSource.Kind kind) {
        Optional<TargetSource> source = TargetSource.of(target.destination());
        return source.isPresent() && source.get().kind() == kind ? source : Optional.empty();
    }

    private static Optional<Path> refuseInvalidPath(Value value, Path path) {
        Path normalized = path.normalize();
        return normalized.startsWith("..")
                        || TargetSource.parse("file:" + normalized).isEmpty()
                        || !normalized.toString().matches("\\P{Cntrl}*[^/\\p{Cntrl}]")
                ? value.refuseFor(
                        "write the absolute path of the file, or its path below the directory of the configuration file")
                : Optional.of(normalized);
    }

    private static Optional<Endpoint> endpoint(Target target) {
        return target.destination() instanceof Destination.Fixed(Endpoint value)
                ? Optional.of(value)
                : Optional.empty();
    }

    private static Optional<String> hostName(Target target) {
        return named(target).filter(name -> TargetSource.of(name).isEmpty()).map(Destination.Named::host);
    }

    private static Optional<Destination.Named> named(Target target) {
        return target.destination() instanceof Destination.Named named ? Optional.of(named) : Optional.empty();
    }
}
