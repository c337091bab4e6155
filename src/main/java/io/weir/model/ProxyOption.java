package io.weir.model;

import io.weir.model.ControlPlane.Algorithm;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;

/**
 * An option of a proxy, read with {@link Proxy#option} and set with {@link Proxy#with(ProxyOption, Object)}. A new option is a new
 * constant here. It changes no constructor and no record pattern of a program.
 *
 * @param <T> the type of its value, which is immutable
 */
public final class ProxyOption<T> {

    /**
     * How long a client of a proxy with SNI routes may say nothing: 100 ms to 5 minutes. Empty for 3 seconds, or for 30 if the
     * connection is rejected then.
     */
    public static final ProxyOption<Optional<Duration>> HELLO_TIMEOUT = new ProxyOption<>(
            "helloTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkHelloTimeout));

    /** What becomes of a connection whose hello could not be read. */
    public static final ProxyOption<WhenNoName> WHEN_NO_NAME =
            new ProxyOption<>("whenNoName", WhenNoName.DEFAULT, _ -> {});

    /** Whether programs on this host are served too: at the listener's addresses, and also at 127.0.0.1 and ::1 if it has no address. */
    public static final ProxyOption<Boolean> LOCAL_CLIENTS = new ProxyOption<>("localClients", false, _ -> {});

    /** How packets reach the targets. */
    public static final ProxyOption<Mode> MODE = new ProxyOption<>("mode", Mode.NAT, _ -> {});

    /** Whether clients that a target would answer directly get a source address of the balancer, in {@link Mode#NAT}. */
    public static final ProxyOption<Boolean> HAIRPIN = new ProxyOption<>("hairpin", false, _ -> {});

    /** The addresses that targets see in place of the client's. Empty for those of the settings; an empty list lets Weir choose. */
    public static final ProxyOption<Optional<List<IpAddress>>> SOURCE_ADDRESSES = new ProxyOption<>(
            "sourceAddresses", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSourceAddresses));

    /** The header that a target gets before the first byte of each TCP connection. */
    public static final ProxyOption<Optional<ProxyProtocol>> PROXY_PROTOCOL =
            new ProxyOption<>("proxyProtocol", Optional.empty(), _ -> {});

    /** How packets reach the targets in {@link Mode#DSR}. */
    public static final ProxyOption<Encapsulation> ENCAPSULATION =
            new ProxyOption<>("encapsulation", Encapsulation.NONE, _ -> {});

    /** The targets' UDP port for {@link Encapsulation#GUE}. */
    public static final ProxyOption<Integer> GUE_PORT = new ProxyOption<>("guePort", 6080, port -> {
        if (port < 1 || port > PortRange.MAX_PORT) {
            throw new IllegalArgumentException("a port is 1 to 65535, not " + port);
        }
    });

    /** When the VIP is announced by BGP. */
    public static final ProxyOption<Announce> ANNOUNCE = new ProxyOption<>("announce", Announce.ALWAYS, _ -> {});

    /** How targets are chosen. Empty for the algorithm of the settings. */
    public static final ProxyOption<Optional<Algorithm>> ALGORITHM =
            new ProxyOption<>("algorithm", Optional.empty(), _ -> {});

    /** The check of targets without their own. It switches checks on for this proxy. */
    public static final ProxyOption<Optional<HealthCheck>> HEALTH_CHECK =
            new ProxyOption<>("healthCheck", Optional.empty(), _ -> {});

    /** In place of {@link Settings.Timeouts#established}: 1 second to a week, in whole seconds. */
    public static final ProxyOption<Optional<Duration>> CONNECTION_TIMEOUT = new ProxyOption<>(
            "connectionTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSeconds));

    /** The same for {@link Settings.Timeouts#udp}. */
    public static final ProxyOption<Optional<Duration>> UDP_TIMEOUT =
            new ProxyOption<>("udpTimeout", Optional.empty(), value -> value.ifPresent(ProxyOption::checkSeconds));

    /** The backups of a group serve while fewer of its other targets can. */
    public static final ProxyOption<Integer> MIN_TARGETS =
            new ProxyOption<>("minTargets", 1, within(1, Group.MAX_TARGETS));

    public static final ProxyOption<UseBackups> USE_BACKUPS =
            new ProxyOption<>("useBackups", UseBackups.FIRST, _ -> {});

    /** Whether a target that has recovered takes its traffic back from a backup. If not, it stays drained. */
    public static final ProxyOption<Boolean> FAILBACK = new ProxyOption<>("failback", true, _ -> {});

    /** The data path counts retries in four bits. */
    public static final int MAX_RETRIES = 15;

    /** To how many other targets a refused or unanswered SYN may go. */
    public static final ProxyOption<Integer> RETRIES = new ProxyOption<>("retries", 0, within(0, MAX_RETRIES));

    public static final ProxyOption<OnUnhealthy> ON_UNHEALTHY =
            new ProxyOption<>("onUnhealthy", OnUnhealthy.KEEP, _ -> {});

    /** It takes the place of {@link Proxy#sessionPersistence}, and also applies to the source routes. */
    public static final ProxyOption<Optional<StoredPersistence>> STORED_PERSISTENCE =
            new ProxyOption<>("storedPersistence", Optional.empty(), _ -> {});

    /** With it, all other clients are denied. Of this list and {@link #DENY}, the most specific prefix wins. */
    public static final ProxyOption<Optional<Prefixes>> ALLOW = new ProxyOption<>("allow", Optional.empty(), _ -> {});

    public static final ProxyOption<Optional<Prefixes>> DENY = new ProxyOption<>("deny", Optional.empty(), _ -> {});

    /** The name of a program in {@link Settings#commands} that runs when a target's health changes. */
    public static final ProxyOption<Optional<String>> NOTIFY = new ProxyOption<>("notify", Optional.empty(), _ -> {});

    /** The data path compares 32-bit ticks: a week is far below their wrap-around of 49 days. */
    public static final long MAX_TIMEOUT_SECONDS = 604_800;

    /** {@code FAMILY_SOURCES} of {@code bpf/abi/service.h}. */
    private static final int SOURCES_OF_FAMILY = 16;

    /** The data path looks for silent clients 20 times a second. */
    public static final long MIN_HELLO_TIMEOUT_MS = 100;

    public static final long MAX_HELLO_TIMEOUT_MS = 300_000;

    private final String name;
    private final T defaultValue;
    private final Consumer<T> check;

    /** @param check throws {@link IllegalArgumentException} for a value that is not allowed */
    ProxyOption(String name, T defaultValue, Consumer<T> check) {
        this.name = name;
        this.defaultValue = defaultValue;
        this.check = check;
    }

    /** The value in a proxy that does not set this option. */
    public T defaultValue() {
        return defaultValue;
    }

    void check(T value) {
        check.accept(value);
    }

    static void checkSourceAddresses(List<IpAddress> addresses) {
        Set<IpAddress> seen = new HashSet<>();
        for (IpAddress address : addresses) {
            if (address.isLoopback() || address.isUnspecified() || address.isMulticast()) {
                throw new IllegalArgumentException(
                        "no target can answer " + address + "; write an address that they reach this host by");
            }
            if (!seen.add(address)) {
                throw new IllegalArgumentException(address + " is listed twice");
            }
            if (seen.stream()
                            .filter(other -> other.family() == address.family())
                            .count()
                    > SOURCES_OF_FAMILY) {
                throw new IllegalArgumentException("there can be " + SOURCES_OF_FAMILY
                        + " source addresses of each family, and " + address + " is one more");
            }
        }
    }

    private static Consumer<Integer> within(int least, int most) {
        return number -> {
            if (number < least || number > most) {
                throw new IllegalArgumentException("it is " + least + " to " + most + ", not " + number);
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
