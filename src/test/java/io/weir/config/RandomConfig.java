package io.weir.config;

import io.weir.model.AccessLog;
import io.weir.model.AdminApi;
import io.weir.model.CheckOptions;
import io.weir.model.CheckOptions.Payload.Form;
import io.weir.model.CircuitBreaker;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.ControlPlane.Rate;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Encapsulation;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.HashSeed;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.Mode;
import io.weir.model.OnIdle;
import io.weir.model.OnUnhealthy;
import io.weir.model.PortRange;
import io.weir.model.Prefixes;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyProtocol;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.Target;
import io.weir.model.TargetOptions;
import io.weir.model.UseBackups;
import io.weir.model.WhenNoName;
import io.weir.model.WhenNoTarget;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Generates random valid configurations. The output depends only on the seed. */
final class RandomConfig {

    private final Random random;
    private final Settings.XdpMode mode;
    /** A counter that is used to generate unique names, addresses and ports. */
    private int serial;

    /** True if the current listener has several ports. Its targets may then omit their port. */
    private boolean isMultiPort;

    RandomConfig(long seed) {
        random = new Random(seed);
        mode = pick(Settings.XdpMode.values());
    }

    Desired desired() {
        return new Desired(randomList(0, 4, this::proxy), settings().withSourceAddresses(sources()));
    }

    private Proxy proxy() {
        serial++;
        boolean hasVip = random.nextBoolean();
        List<PortRange> ports = ports();
        isMultiPort = ports.size() > 1 || !ports.getFirst().isOnePort();
        Listen listen = new Listen(
                List.of("eth" + serial, "br0." + serial),
                ports,
                hasVip ? Optional.of(nextIpv4()) : Optional.empty(),
                pick(Set.of(Protocol.TCP), Set.of(Protocol.TCP, Protocol.UDP)));
        Mode mode = pick(Mode.NAT, Mode.FULL_NAT);
        boolean isPersistent = random.nextBoolean();
        return new Proxy(
                        "p" + serial + pick(".a", "_b", "-C"),
                        listen,
                        group(),
                        randomList(0, 3, this::sourceRoute),
                        randomList(0, 3, this::sniRoute),
                        isPersistent,
                        maybe(this::breaker),
                        pick(WhenNoTarget.values()))
                .with(ProxyOption.HELLO_TIMEOUT, maybe(() -> Duration.ofMillis(random.nextInt(100, 300_001))))
                .with(ProxyOption.WHEN_NO_NAME, pick(WhenNoName.values()))
                .with(ProxyOption.MODE, mode)
                .with(ProxyOption.CROSS_FAMILY, maybe(() -> mode == Mode.FULL_NAT && random.nextBoolean()))
                .with(
                        ProxyOption.PER_DATAGRAM,
                        !isPersistent && listen.protocols().contains(Protocol.UDP) && random.nextBoolean())
                .with(ProxyOption.ON_IDLE, pick(OnIdle.values()))
                .with(ProxyOption.ENCAPSULATION, pick(Encapsulation.values()))
                .with(ProxyOption.GUE_PORT, random.nextInt(1, 65_536))
                // Allow local clients only if the proxy has a VIP. Two proxies without a VIP could conflict, because
                // both could claim the same port on the loopback interface.
                .with(ProxyOption.LOCAL_CLIENTS, hasVip && random.nextBoolean())
                .with(ProxyOption.HAIRPIN, random.nextBoolean())
                .with(ProxyOption.SOURCE_ADDRESSES, maybe(this::sources))
                .with(ProxyOption.PROXY_PROTOCOL, maybe(() -> pick(ProxyProtocol.values())))
                .with(ProxyOption.ALGORITHM, maybe(() -> pick(ControlPlane.Algorithm.values())))
                .with(ProxyOption.CONNECTION_TIMEOUT, maybe(() -> seconds(1, 604_800)))
                .with(ProxyOption.UDP_TIMEOUT, maybe(() -> seconds(1, 604_800)))
                .with(ProxyOption.HEALTH_CHECK, isMultiPort ? Optional.empty() : maybe(this::healthCheck))
                .with(ProxyOption.MIN_TARGETS, number(1, 3))
                .with(ProxyOption.USE_BACKUPS, pick(UseBackups.values()))
                .with(ProxyOption.FAILBACK, random.nextBoolean())
                .with(ProxyOption.RETRIES, number(0, 15))
                .with(ProxyOption.ON_UNHEALTHY, pick(OnUnhealthy.values()))
                .with(ProxyOption.ALLOW, maybe(this::prefixes))
                .with(ProxyOption.DENY, maybe(this::prefixes));
    }

    private Prefixes prefixes() {
        return Prefixes.of(randomList(1, 3, () -> io.weir.model.Cidr.of(nextIpv4())));
    }

    private List<IpAddress> sources() {
        return randomList(0, 3, this::nextIpv4).stream().distinct().toList();
    }

    private SourceRoute sourceRoute() {
        serial++;
        SourceRoute.Source source = random.nextBoolean()
                ? new SourceRoute.Source.Host("client-" + serial + ".example")
                : new SourceRoute.Source.Prefix(io.weir.model.Cidr.of(nextIpv4()));
        return new SourceRoute(source, group(), random.nextBoolean());
    }

    private SniRoute sniRoute() {
        serial++;
        return new SniRoute(pick("", "*.") + "site-" + serial + ".example", group(), random.nextBoolean());
    }

    /** Returns a random target group. It has at least one IPv4 target, so that it is valid with any generated VIP. */
    private Group group() {
        int size = pick(1, 1, 2, 3, 8, 9, 40);
        Map<Destination, TargetOptions> options = new HashMap<>();
        List<Target> targets = new ArrayList<>();
        for (int i = 0; i < size; i++) {
            Destination destination = i == 0 ? new Destination.Fixed(endpoint(nextIpv4())) : destination();
            targets.add(new Target(
                    destination,
                    number(i == 0 ? 1 : 0, 65535),
                    destination.port() == 0
                            ? Optional.of(disabledCheck())
                            : maybe(() -> healthCheck().withProxyProtocol(maybe(random::nextBoolean)))));
            options.put(
                    destination,
                    new TargetOptions(maybe(() -> "t" + serial++), i > 0 && random.nextBoolean(), number(0, 1000)));
        }
        return new Group(targets, options)
                .withOptional(targets.stream()
                        .map(Target::destination)
                        .filter(_ -> random.nextBoolean())
                        .collect(Collectors.toSet()));
    }

    private Destination destination() {
        serial++;
        return switch (random.nextInt(4)) {
            case 0 -> new Destination.Fixed(endpoint(nextIpv4()));
            case 1 ->
                new Destination.Fixed(endpoint(IpAddress.parse("2001:db8::" + Integer.toHexString(serial % 65536))));
            case 2 -> new Destination.Named("host-" + serial + ".example", port(), seconds(1, 86400));
            default ->
                new Destination.Fixed(new Endpoint(
                        IpAddress.parse("fe80::" + Integer.toHexString(serial % 65536)), Optional.of("eth0"), port()));
        };
    }

    private Endpoint endpoint(IpAddress address) {
        return new Endpoint(address, Optional.empty(), isMultiPort && random.nextBoolean() ? 0 : port());
    }

    /** Returns a disabled health check (type NONE), for targets that have no port that a check could connect to. */
    private HealthCheck disabledCheck() {
        HealthCheck check = healthCheck();
        return new HealthCheck(
                        HealthCheck.Type.NONE,
                        check.path(),
                        check.interval(),
                        check.timeout(),
                        check.healthyThreshold(),
                        check.unhealthyThreshold(),
                        check.expectedCodes(),
                        check.host(),
                        check.port(),
                        check.verifyTls())
                .with(CheckOptions.NONE);
    }

    private HealthCheck healthCheck() {
        Duration interval = millis(1000, 300_000);
        HealthCheck.Type type =
                pick(EnumSet.complementOf(EnumSet.of(HealthCheck.Type.COMMAND)).toArray(HealthCheck.Type[]::new));
        return new HealthCheck(
                        type,
                        "/" + pick("", "health", "a?b=\"c\"\\", "ü"),
                        interval,
                        millis(100, 60_000),
                        number(1, 10),
                        number(1, 10),
                        randomList(1, 4, () -> number(100, 599)),
                        maybe(() -> "check.example"),
                        maybe(this::port),
                        random.nextBoolean())
                .with(options(type));
    }

    private CheckOptions options(HealthCheck.Type type) {
        boolean isHttp = type == HealthCheck.Type.HTTP || type == HealthCheck.Type.HTTPS;
        boolean supportsSend = Set.of(HealthCheck.Type.TCP, HealthCheck.Type.TLS, HealthCheck.Type.UDP)
                .contains(type);
        Optional<String> user =
                maybe(() -> "weir").filter(_ -> type == HealthCheck.Type.MYSQL || type == HealthCheck.Type.POSTGRES);
        return new CheckOptions(
                randomList(
                        0,
                        supportsSend ? 3 : isHttp ? 1 : 0,
                        () -> new CheckOptions.Step(
                                maybe(() -> payload(Form.TEXT, Form.HEX)).filter(_ -> supportsSend),
                                Optional.of(payload(Form.values())))),
                maybe(() -> "HEAD").filter(_ -> isHttp),
                randomList(0, isHttp ? 1 : 0, () -> "Accept: */*"),
                maybe(() -> "example.com").filter(_ -> type == HealthCheck.Type.DNS),
                user,
                user.map(_ -> pick(CheckOptions.Role.values())),
                Optional.empty());
    }

    private CheckOptions.Payload payload(Form... forms) {
        Form form = pick(forms);
        return new CheckOptions.Payload(form, form == Form.HEX ? "0a ff" : "OK\r\n");
    }

    private CircuitBreaker breaker() {
        return new CircuitBreaker(
                random.nextBoolean(),
                number(1, 1_000_000),
                pick(1.0, 0.5, 1e-7, random.nextDouble() + Double.MIN_NORMAL),
                number(1, 1_000_000),
                millis(100, 3_600_000),
                number(1, 1_000_000),
                millis(1000, 3_600_000));
    }

    private Settings settings() {
        return new Settings(
                random.nextBoolean(),
                new Settings.Timeouts(
                        seconds(1, 604_800), seconds(1, 604_800), seconds(1, 604_800), seconds(1, 604_800)),
                number(1, 16_777_216),
                mode,
                maybe(() -> Stream.concat(Stream.of("eth0"), randomList(0, 2, () -> "reply" + serial++).stream())
                        .toList()),
                maybe(random::nextBoolean),
                Path.of("/sys/fs/bpf/", pick("weir", "a b", "\"quoted\"", "tab\tline\n")),
                pick(Settings.OnStop.values()),
                new Settings.Guards(
                        random.nextBoolean(),
                        maybe(() -> new HashSeed("a secret that nobody knows ".replace(' ', '-') + serial++))),
                new ControlPlane(
                        new ControlPlane.HealthChecks(random.nextBoolean(), healthCheck(), seconds(0, 3600)),
                        new ControlPlane.Drains(millis(1000, 3_600_000), millis(100, 60_000)),
                        new ControlPlane.LoadBalancing(
                                pick(ControlPlane.Algorithm.values()), random.nextBoolean(), millis(100, 60_000)),
                        new ControlPlane.RateLimits(maybe(this::rate), maybe(this::rate)),
                        new ControlPlane.Metrics(random.nextBoolean(), nextIpv4(), number(1, 30_000), "/m"),
                        adminApi(),
                        new AccessLog(
                                random.nextBoolean(),
                                pick(AccessLog.Format.values()),
                                Path.of("logs", "access.log"),
                                number(1, 1_048_576),
                                number(1, 10_000),
                                number(1, 10_000_000)),
                        maybe(() -> Path.of("/var/lib/weir", "dns names")),
                        maybe(this::breaker),
                        cluster(),
                        maybe(() -> Path.of("/run/weir", "vrrp told"))));
    }

    private Rate rate() {
        return new Rate(number(1, 100_000_000), number(1, 100_000_000), pick(Rate.Count.values()));
    }

    private AdminApi adminApi() {
        Optional<String> key = maybe(() -> "s3cret;\"\\{}[]");
        return new AdminApi(
                random.nextBoolean(),
                key.isPresent() ? nextIpv4() : IpAddress.parse(pick("127.0.0.1", "::1")),
                number(30_001, 65_535),
                key,
                key.isPresent() ? Optional.empty() : maybe(() -> Path.of("/etc/weir/key")),
                maybe(() -> Path.of("/etc/weir/read-only")),
                maybe(() -> new AdminApi.Tls(Path.of("cert.pem"), Path.of("key.pem"))),
                maybe(() -> randomList(0, 2, () -> pick("*", "https://example.com"))));
    }

    private Cluster cluster() {
        Duration pingInterval = millis(100, 30_000);
        Cluster cluster = new Cluster(
                random.nextBoolean(),
                maybe(() -> "lb-" + serial),
                nextIpv4(),
                port(),
                maybe(this::nextIpv4),
                randomList(
                        0,
                        3,
                        () -> new Cluster.Seed(
                                pick("10.0.0.1", "lb-2.example", "2001:db8::2", "fe80::2%eth0"), port())),
                new Cluster.Gossip(millis(50, 10_000), number(1, 10), millis(1000, 60_000)),
                new Cluster.Detection(
                        pingInterval,
                        millis(50, (int) Math.min(10_000, pingInterval.toMillis())),
                        number(1, 10),
                        number(1, 10)),
                sync(),
                maybe(() -> Path.of("/etc/weir/keyring")),
                random.nextBoolean());
        return cluster.keyringFile().isPresent() && random.nextBoolean() ? cluster.withForwardSecrecy() : cluster;
    }

    private Cluster.Sync sync() {
        boolean syncHealth = random.nextBoolean();
        return new Cluster.Sync(
                syncHealth,
                random.nextBoolean(),
                random.nextBoolean(),
                random.nextBoolean(),
                syncHealth && random.nextBoolean() ? OptionalInt.of(number(2, 100)) : OptionalInt.empty());
    }

    private IpAddress nextIpv4() {
        serial++;
        return IpAddress.parse("10." + (serial >> 16 & 255) + "." + (serial >> 8 & 255) + "." + (serial & 255));
    }

    /** Returns a single port, a port range, or a port together with a range, at random. */
    private List<PortRange> ports() {
        int first = number(1, 60000);
        return pick(
                List.of(PortRange.of(port())),
                List.of(new PortRange(first, first + 1000)),
                List.of(PortRange.of(first), new PortRange(first + 2, first + 3)));
    }

    private int port() {
        return number(1, 65535);
    }

    private int number(int min, int max) {
        return random.nextInt(10) == 0 ? pick(min, max) : random.nextInt(min, max + 1);
    }

    private Duration seconds(int min, int max) {
        return Duration.ofSeconds(number(min, max));
    }

    private Duration millis(int min, int max) {
        return Duration.ofMillis(number(min, max));
    }

    @SafeVarargs
    private <T> T pick(T... choices) {
        return choices[random.nextInt(choices.length)];
    }

    private <T> Optional<T> maybe(Supplier<T> value) {
        return random.nextBoolean() ? Optional.of(value.get()) : Optional.empty();
    }

    private <T> List<T> randomList(int min, int max, Supplier<T> value) {
        return IntStream.range(0, random.nextInt(min, max + 1))
                .mapToObj(i -> value.get())
                .toList();
    }
}
