// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CommandFailure;
import io.weir.cli.setup.SetupQuestions;
import io.weir.config.ConfigFile;
import io.weir.config.setup.RoutedSources;
import io.weir.config.setup.SetupException;
import io.weir.config.setup.SetupRequest;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

final class BgpOptions {

    /** A private AS number (RFC 6996). */
    private static final long DEFAULT_AS = 65_001;

    private static final long MAX_AS = 0xffff_fffeL;

    @Option(names = "--bgp", paramLabel = "ROUTER", description = """
            Announce the VIPs to this router, which spreads traffic over all nodes; repeatable, one for each address \
            family""")
    private List<String> routers = new ArrayList<>();

    @Option(
            names = "--as",
            paramLabel = "NUMBER",
            description = "With --bgp, the nodes' autonomous system (default: 65001)")
    private @Nullable Long as;

    @Option(
            names = "--router-as",
            paramLabel = "NUMBER",
            description = "The routers' autonomous system (default: any other than the nodes')")
    private @Nullable Long routerAs;

    /** @param morePeers the values of all --peer options except the first */
    Optional<SetupRequest.Peering> peering(List<String> morePeers, List<String> sources) {
        List<Cidr> networks = CommandFailure.parseOption("--source-address", () -> networks(sources));
        refuseIf(
                routers.isEmpty() && !networks.isEmpty(),
                "--source-address with a prefix length is for BGP: write the address alone, or add --bgp ROUTER");
        refuseIf(
                routers.isEmpty() && (as != null || routerAs != null || !morePeers.isEmpty()),
                "--as, --router-as and a second --peer are for BGP: add --bgp ROUTER");
        return routers.isEmpty()
                ? Optional.empty()
                : Optional.of(new SetupRequest.Peering(
                        SetupQuestions.addresses("--bgp", routers),
                        checkAs("--as", as).orElse(DEFAULT_AS),
                        checkAs("--router-as", routerAs),
                        SetupQuestions.addresses("--peer", morePeers),
                        networks));
    }

    static List<String> addresses(List<String> sources) {
        return sources.stream().map(source -> source.replaceFirst("/.*", "")).toList();
    }

    /**
     * Appends the cluster's prefix length to each source NAT address, as in 10.9.0.2/28. All nodes must use the same
     * length.
     *
     * @param peerConfig the configuration of an existing member
     */
    static List<String> joiningSources(String peerConfig, List<IpAddress> localAddresses) {
        Settings peer = peerConfig.contains(":source-networks")
                ? ConfigFile.parse(peerConfig, "the inviting node's file").settings()
                : Settings.DEFAULT;
        try {
            return RoutedSources.ofJoiningNode(peer, localAddresses);
        } catch (SetupException e) {
            throw CommandFailure.usage(String.valueOf(e.getMessage()));
        }
    }

    private static List<Cidr> networks(List<String> sources) {
        List<Cidr> networks = sources.stream()
                .filter(source -> source.contains("/"))
                .map(Cidr::parse)
                .distinct()
                .toList();
        return Settings.DEFAULT.withSourceNetworks(networks).sourceNetworks();
    }

    private static Optional<Long> checkAs(String option, @Nullable Long number) {
        CommandFailure.requireRange(option, number, 1, MAX_AS);
        return Optional.ofNullable(number);
    }
}
