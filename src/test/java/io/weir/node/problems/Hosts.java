package io.weir.node.problems;

import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Settings.XdpMode;
import io.weir.node.host.HostAddresses;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Builds the state of a test node whose clients are in 192.0.2.0/24 on eth0, and whose targets are on eth1. */
final class Hosts {

    static final String VIP = "192.0.2.10";
    static final String ROUTED_VIP = "203.0.113.10";
    static final String HOST_ADDRESS = "192.0.2.251";

    private Hosts() {}

    /**
     * Returns the state of a node with three proxies. Proxy 0 listens on {@link #VIP}, proxy 1 on {@link #ROUTED_VIP}, and
     * proxy 2 on {@link #HOST_ADDRESS}.
     */
    static Snapshot node(String settings, String... targets) {
        String proxies = Stream.of(VIP, ROUTED_VIP, HOST_ADDRESS)
                .map(address -> """
                        {:name "%s" :listen {:interfaces ["eth0"] :address "%<s" :port 80}
                         :default-target {:ip "10.0.0.1" :port 80}}""".formatted(address))
                .collect(Collectors.joining());
        Desired desired = ConfigFile.parse("{:proxies [" + proxies + "] :settings {" + settings + "}}", "weir.edn");
        return new Snapshot(
                1,
                true,
                Optional.of(desired.settings()),
                IntStream.range(0, 3)
                        .mapToObj(i -> new ProxyStatus(desired.proxies().get(i), i, List.of(), List.of()))
                        .toList(),
                List.of(
                        new HookStatus("eth0", Set.of(Purpose.LISTEN), 2, Optional.of(XdpMode.TC), ""),
                        new HookStatus("eth1", Set.of(Purpose.REPLY), 3, Optional.of(XdpMode.TC), "")),
                IntStream.range(0, targets.length)
                        .boxed()
                        .collect(Collectors.toMap(i -> i, i -> Endpoint.of(targets[i], 80))),
                Map.of(),
                Snapshot.NONE.conditions(),
                Optional.empty(),
                0,
                0);
    }

    /** Returns the addresses of a test host. Its eth0 has the address {@link #HOST_ADDRESS}, plus those in {@code extra}. */
    static HostAddresses host(String... extra) {
        Map<IpAddress, String> ethernet = Stream.concat(Stream.of(HOST_ADDRESS), Stream.of(extra))
                .collect(Collectors.toMap(IpAddress::parse, _ -> "eth0"));
        return new HostAddresses(ethernet.keySet(), ethernet, Set.of(Cidr.parse("192.0.2.0/24")));
    }
}
