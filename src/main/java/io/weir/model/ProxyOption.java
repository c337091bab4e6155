package io.weir.model;

import io.weir.model.ControlPlane.Algorithm;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * An option of a proxy, read with {@link Proxy#option} and set with {@link Proxy#with(ProxyOption, Object)}.
 *
 * <p>Options are constants, not components of the record {@link Proxy}. A new component would break all user code that
 * calls the record's constructor or matches it with a record pattern.
 *
 * @param <T> the type of the option's value, which is immutable
 */
public final class ProxyOption<T> {

    /**
     * How long a proxy with SNI routes waits for the TLS ClientHello: 100 ms to 5 minutes. Default: 3 s, or 30 s with
     * {@link WhenNoName#REJECT}.
     */
    public static final ProxyOption<Optional<Duration>> HELLO_TIMEOUT = new ProxyOption<>(
            "helloTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkHelloTimeout));

    /** What happens to a connection whose TLS ClientHello could not be read. */
    public static final ProxyOption<WhenNoName> WHEN_NO_NAME = new ProxyOption<>("whenNoName", WhenNoName.DEFAULT);

    /**
     * Whether programs on this host can connect to the proxy. A proxy without a VIP then also listens on 127.0.0.1 and
     * ::1.
     */
    public static final ProxyOption<Boolean> LOCAL_CLIENTS = new ProxyOption<>("localClients", false);

    public static final ProxyOption<Mode> MODE = new ProxyOption<>("mode", Mode.NAT);

    /** In {@link Mode#NAT}, whether to apply source NAT to clients that are on the same network as the target. */
    public static final ProxyOption<Boolean> HAIRPIN = new ProxyOption<>("hairpin", false);

    /**
     * Whether {@link Mode#FULL_NAT} may translate between IPv4 and IPv6 if no target has the client's address family.
     * See {@link Proxy#crossesFamilies} for the default.
     */
    public static final ProxyOption<Optional<Boolean>> CROSS_FAMILY =
            new ProxyOption<>("crossFamily", Optional.empty());

    /** Whether a target is chosen for each UDP datagram, not per flow. Ignored with {@link #STORED_PERSISTENCE}. */
    public static final ProxyOption<Boolean> PER_DATAGRAM = new ProxyOption<>("perDatagram", false);

    /** Overrides the global source NAT addresses. An empty list means "choose automatically". */
    public static final ProxyOption<Optional<List<IpAddress>>> SOURCE_ADDRESSES = new ProxyOption<>(
            "sourceAddresses", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSourceAddresses));

    /** The PROXY protocol header that a target receives before the first byte of each TCP connection. */
    public static final ProxyOption<Optional<ProxyProtocol>> PROXY_PROTOCOL =
            new ProxyOption<>("proxyProtocol", Optional.empty());

    /** How packets reach the targets in {@link Mode#DSR}. */
    public static final ProxyOption<Encapsulation> ENCAPSULATION =
            new ProxyOption<>("encapsulation", Encapsulation.NONE);

    /** The targets' UDP port for {@link Encapsulation#GUE}. */
    public static final ProxyOption<Integer> GUE_PORT = new ProxyOption<>("guePort", 6080, Endpoint::requirePort);

    public static final ProxyOption<Announce> ANNOUNCE = new ProxyOption<>("announce", Announce.ALWAYS);

    /** The load-balancing algorithm. If empty, the algorithm from the node's settings is used. */
    public static final ProxyOption<Optional<Algorithm>> ALGORITHM = new ProxyOption<>("algorithm", Optional.empty());

    /** The health check for targets that do not define their own. Setting it enables checks for this proxy. */
    public static final ProxyOption<Optional<HealthCheck>> HEALTH_CHECK =
            new ProxyOption<>("healthCheck", Optional.empty());

    /** The idle timeout, 1 s to a week in whole seconds. Default: {@link Settings.Timeouts#established}. */
    public static final ProxyOption<Optional<Duration>> CONNECTION_TIMEOUT = new ProxyOption<>(
            "connectionTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSeconds));

    public static final ProxyOption<OnIdle> ON_IDLE = new ProxyOption<>("onIdle", OnIdle.KEEP);

    /** The idle timeout of UDP flows, 1 s to a week in whole seconds. Default: {@link Settings.Timeouts#udp}. */
    public static final ProxyOption<Optional<Duration>> UDP_TIMEOUT =
            new ProxyOption<>("udpTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSeconds));

    /** Backup targets are used while fewer than this many regular targets of the group are available. */
    public static final ProxyOption<Integer> MIN_TARGETS =
            new ProxyOption<>("minTargets", 1, within(1, Group.MAX_TARGETS));

    public static final ProxyOption<UseBackups> USE_BACKUPS = new ProxyOption<>("useBackups", UseBackups.FIRST);

    /**
     * Whether traffic returns from a backup to a recovered target automatically. If false, a target that a backup has
     * replaced stays drained until the operator runs {@code weir undrain}, or until no backup is available.
     */
    public static final ProxyOption<Boolean> FAILBACK = new ProxyOption<>("failback", true);

    /** The maximum for {@link #RETRIES}. The data path counts retries in four bits. */
    public static final int MAX_RETRIES = 15;

    /** How many other targets are tried if a SYN is refused or not answered. */
    public static final ProxyOption<Integer> RETRIES = new ProxyOption<>("retries", 0, within(0, MAX_RETRIES));

    public static final ProxyOption<OnUnhealthy> ON_UNHEALTHY = new ProxyOption<>("onUnhealthy", OnUnhealthy.KEEP);

    /**
     * Remembers each client's target in a table. Overrides the hash-based {@link Proxy#sessionPersistence}. Unlike that
     * option, it also applies to clients that match a source route.
     */
    public static final ProxyOption<Optional<StoredPersistence>> STORED_PERSISTENCE =
            new ProxyOption<>("storedPersistence", Optional.empty());

    /** If set, only these clients are allowed. If a client also matches {@link #DENY}, the longest prefix wins. */
    public static final ProxyOption<Optional<Prefixes>> ALLOW = new ProxyOption<>("allow", Optional.empty());

    public static final ProxyOption<Optional<Prefixes>> DENY = new ProxyOption<>("deny", Optional.empty());

    /** The name of a program in {@link Settings#commands} that runs when a target's health changes. */
    public static final ProxyOption<Optional<String>> NOTIFY = new ProxyOption<>("notify", Optional.empty());

    /** The longest idle timeout: one week. This leaves a margin, as the data path's clock wraps after 49 days. */
    public static final long MAX_TIMEOUT_SECONDS = 604_800;

    /** The maximum number of source addresses per family. */
    public static final int SOURCES_OF_FAMILY = ModelLimits.FAMILY_SOURCES;

    /** The shortest {@link #HELLO_TIMEOUT}. The data path checks the timeout only every 50 ms. */
    public static final long MIN_HELLO_TIMEOUT_MS = 100;

    public static final long MAX_HELLO_TIMEOUT_MS = 300_000;

    private final String name;
    private final T defaultValue;
    private final Consumer<T> check;

    private ProxyOption(String name, T defaultValue) {
        this(name, defaultValue, _ -> {});
    }

    ProxyOption(String name, T defaultValue, Consumer<T> check) {
        this.name = name;
        this.defaultValue = defaultValue;
        this.check = check;
    }

    public T defaultValue() {
        return defaultValue;
    }

    void check(T value) {
        check.accept(value);
    }

    static void checkSourceAddresses(List<IpAddress> addresses) {
        Set<IpAddress> seen = new HashSet<>();
        Map<IpAddress.Family, Integer> counts = new HashMap<>();
        for (IpAddress address : addresses) {
            if (address.isLoopback() || address.isUnspecified() || address.isMulticast()) {
                throw new IllegalArgumentException(
                        "targets cannot reply to " + address + "; write an address at which they can reach this host");
            }
            if (!seen.add(address)) {
                throw new IllegalArgumentException(address + " is listed twice");
            }
            if (counts.merge(address.family(), 1, Integer::sum) > SOURCES_OF_FAMILY) {
                throw new IllegalArgumentException("the limit is " + SOURCES_OF_FAMILY
                        + " source addresses of each family, and " + address + " exceeds it");
            }
        }
    }

    private static Consumer<Integer> within(int min, int max) {
        return number -> {
            if (number < min || number > max) {
                throw new IllegalArgumentException("must be " + min + " to " + max + ", not " + number);
            }
        };
    }

    static void checkSeconds(Duration timeout) {
        if (timeout.toSeconds() < 1 || timeout.toSeconds() > MAX_TIMEOUT_SECONDS || timeout.getNano() != 0) {
            throw new IllegalArgumentException(
                    "a timeout is 1 to " + MAX_TIMEOUT_SECONDS + " whole seconds, not " + timeout);
        }
    }

    private static void checkHelloTimeout(Duration timeout) {
        if (timeout.compareTo(Duration.ofMillis(MIN_HELLO_TIMEOUT_MS)) < 0
                || timeout.compareTo(Duration.ofMillis(MAX_HELLO_TIMEOUT_MS)) > 0) {
            throw new IllegalArgumentException("a hello timeout is " + MIN_HELLO_TIMEOUT_MS + " to "
                    + MAX_HELLO_TIMEOUT_MS + " ms, not " + timeout);
        }
    }

    @Override
    public String toString() {
        return name;
    }
}
