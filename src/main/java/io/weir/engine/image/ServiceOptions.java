package io.weir.engine.image;

import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.DirectReturn;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.OnIdle;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyProtocol;
import io.weir.model.Settings;
import io.weir.model.WhenNoName;
import io.weir.model.WhenNoTarget;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * A proxy's options, mirroring {@code struct service}. Add no other fields: this record must equal the value read back
 * from the kernel.
 *
 * @param helloTimeout how long to wait for a TLS ClientHello; zero if unused
 * @param sources the source NAT addresses, sorted
 * @param vips one VIP per address family, sorted; only for NAT between IPv4 and IPv6
 * @param guePort the UDP port of the GUE tunnel, or 0
 */
public record ServiceOptions(
        Set<Flag> flags,
        Duration helloTimeout,
        List<IpAddress> sources,
        List<IpAddress> vips,
        int guePort,
        int retries,
        AccessList access,
        ProxyOptions proxyOptions) {

    /**
     * The default timeout for a TLS ClientHello. It leaves the client time to retransmit the ClientHello twice. If the
     * server speaks first, as in SMTP, no ClientHello arrives, so each connection is delayed by the whole timeout.
     */
    private static final Duration HELLO_TIMEOUT = Duration.ofSeconds(3);

    /**
     * The default ClientHello timeout for a proxy with {@code :when-no-name :reject}. It is long, because browsers open
     * connections before they need them, and a timeout would reject those connections.
     */
    private static final Duration HELLO_TIMEOUT_BEFORE_REJECT = Duration.ofSeconds(30);

    /** The bits of {@code enum service_flag}, lowest first. Append only, because BPF maps survive upgrades. */
    public enum Flag {
        ROUTES,
        PERSISTENT,
        HAS_VIP,
        SAME_PORT,
        REJECT,
        SNI,
        REJECT_UNNAMED,
        FULL_NAT,
        HAIRPIN,
        PROXY_V1,
        PROXY_V2,
        DSR,
        TUNNEL,
        LOCAL,
        ROUND_ROBIN,
        LEAST,
        STORED,
        ACCESS,
        PER_DATAGRAM,
        CROSS_FAMILY,
        LOCAL_CLIENTS;

        public int bit() {
            return 1 << ordinal();
        }

        public static int bits(Set<Flag> flags) {
            return flags.stream().mapToInt(Flag::bit).sum();
        }
    }

    public ServiceOptions {
        flags = Set.copyOf(flags);
        sources = List.copyOf(sources);
        vips = List.copyOf(vips);
    }

    /** Mirrors {@code struct proxy_options}. A timeout of 0 means that the global timeout applies. */
    public record ProxyOptions(
            long establishedSeconds,
            long udpSeconds,
            int persistenceGroup,
            long persistenceSeconds,
            int prefixV4,
            int prefixV6,
            boolean resetsIdle) {
        public static final ProxyOptions NONE = new ProxyOptions(0, 0, 0, 0, 0, 0, false);

        static ProxyOptions of(Proxy proxy) {
            long established = seconds(proxy.option(ProxyOption.CONNECTION_TIMEOUT));
            long udp = seconds(proxy.option(ProxyOption.UDP_TIMEOUT));
            boolean resetsIdle = proxy.option(ProxyOption.ON_IDLE) == OnIdle.RESET;
            var stored = proxy.option(ProxyOption.STORED_PERSISTENCE).orElse(null);
            if (stored == null) {
                return new ProxyOptions(established, udp, 0, 0, 0, 0, resetsIdle);
            }
            int group = stored.groupNumber(proxy.name());
            long timeout = stored.timeout().toSeconds();
            return new ProxyOptions(established, udp, group, timeout, stored.prefixV4(), stored.prefixV6(), resetsIdle);
        }

        private static long seconds(Optional<Duration> timeout) {
            return timeout.orElse(Duration.ZERO).toSeconds();
        }
    }

    public static ServiceOptions of(Proxy proxy, Protocol protocol, Settings settings) {
        Set<Flag> flags = EnumSet.allOf(Flag.class);
        flags.removeIf(flag -> !applies(flag, proxy, protocol, settings));
        Duration helloTimeout = proxy.option(ProxyOption.HELLO_TIMEOUT)
                .orElse(flags.contains(Flag.REJECT_UNNAMED) ? HELLO_TIMEOUT_BEFORE_REJECT : HELLO_TIMEOUT);
        return new ServiceOptions(
                flags,
                flags.contains(Flag.SNI) ? helloTimeout.truncatedTo(ChronoUnit.MILLIS) : Duration.ZERO,
                proxy.sourceAddresses(settings),
                flags.contains(Flag.CROSS_FAMILY) ? firstVipOfEachFamily(proxy) : List.of(),
                proxy.directReturn().map(DirectReturn::guePort).orElse(0),
                protocol == Protocol.TCP ? proxy.option(ProxyOption.RETRIES) : 0,
                AccessList.of(proxy),
                ProxyOptions.of(proxy));
    }

    private static List<IpAddress> firstVipOfEachFamily(Proxy proxy) {
        return Stream.of(IpAddress.Family.values())
                .flatMap(family -> proxy.listen().addresses().stream()
                        .filter(vip -> vip.family() == family)
                        .limit(1))
                .toList();
    }

    public boolean has(Flag flag) {
        return flags.contains(flag);
    }

    private static boolean applies(Flag flag, Proxy proxy, Protocol protocol, Settings settings) {
        return switch (flag) {
            case ROUTES -> !proxy.sourceRoutes().isEmpty();
            case PERSISTENT ->
                proxy.sessionPersistence()
                        || applies(Flag.STORED, proxy, protocol, settings)
                                && proxy.algorithm(settings).hashes();
            case LOCAL -> proxy.listen().isLocal();
            case LOCAL_CLIENTS -> proxy.listen().isLocal() && proxy.option(ProxyOption.LOCAL_CLIENTS);
            case ROUND_ROBIN -> proxy.algorithm(settings) == Algorithm.ROUND_ROBIN;
            case LEAST -> proxy.algorithm(settings) == Algorithm.LEAST_CONNECTIONS;
            case STORED -> proxy.option(ProxyOption.STORED_PERSISTENCE).isPresent();
            case ACCESS -> !AccessList.of(proxy).equals(AccessList.NONE);
            case HAS_VIP -> proxy.listen().address().isPresent();
            case SAME_PORT -> proxy.hasTargetsWithoutPort();
            case REJECT -> proxy.whenNoTarget() == WhenNoTarget.REJECT;
            case SNI -> protocol == Protocol.TCP && !proxy.sniRoutes().isEmpty();
            case REJECT_UNNAMED ->
                applies(Flag.SNI, proxy, protocol, settings)
                        && proxy.option(ProxyOption.WHEN_NO_NAME) == WhenNoName.REJECT;
            case FULL_NAT -> proxy.option(ProxyOption.MODE) == Mode.FULL_NAT;
            case CROSS_FAMILY -> proxy.crossesFamilies();
            case PER_DATAGRAM ->
                protocol == Protocol.UDP
                        && proxy.option(ProxyOption.PER_DATAGRAM)
                        && !applies(Flag.STORED, proxy, protocol, settings);
            case DSR -> proxy.directReturn().isPresent();
            case TUNNEL -> proxy.hasTunnel();
            case HAIRPIN -> proxy.option(ProxyOption.MODE) == Mode.NAT && proxy.option(ProxyOption.HAIRPIN);
            case PROXY_V1, PROXY_V2 ->
                protocol == Protocol.TCP
                        && proxy.option(ProxyOption.PROXY_PROTOCOL)
                                .equals(Optional.of(flag == Flag.PROXY_V1 ? ProxyProtocol.V1 : ProxyProtocol.V2));
        };
    }
}
