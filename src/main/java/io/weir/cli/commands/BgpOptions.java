// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.setup.SetupQuestions;
import io.weir.config.setup.SetupRequest;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

final class BgpOptions {

    /** A private AS number (RFC 6996). */
    private static final long DEFAULT_AS = 65_001;

    private static final long LAST_AS = 0xffff_fffeL;

    @Option(
            names = "--bgp",
            paramLabel = "ROUTER",
            description =
                    "Announce the VIPs to this router, which spreads traffic over all nodes; repeatable, one for each address"
                            + " family")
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

    /** @param morePeers the values of --peer after the first one */
    Optional<SetupRequest.Peering> peering(List<String> morePeers) {
        refuseIf(
                routers.isEmpty() && (as != null || routerAs != null || !morePeers.isEmpty()),
                "--as, --router-as and a second --peer are for BGP: add --bgp ROUTER");
        return routers.isEmpty()
                ? Optional.empty()
                : Optional.of(new SetupRequest.Peering(
                        SetupQuestions.addresses("--bgp", routers),
                        number("--as", as).orElse(DEFAULT_AS),
                        number("--router-as", routerAs),
                        SetupQuestions.addresses("--peer", morePeers)));
    }

    private static Optional<Long> number(String option, @Nullable Long number) {
        refuseIf(
                number != null && (number < 1 || number > LAST_AS),
                option + " must be from 1 to " + LAST_AS + ", not " + number);
        return Optional.ofNullable(number);
    }
}
