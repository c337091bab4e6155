// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static io.weir.system.Violation.Invariant.OPERATIONS_SUCCEED;

import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.system.Address.Family;
import io.weir.testing.Run;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Simulates a cloud network that ignores gratuitous ARP. To move a VIP, the new VRRP master must run a script. */
final class Cloud {

    private static final Duration TIMEOUT = Duration.ofSeconds(45);

    /** Longer than Weir waits for a sticky client's server before a retry. */
    private static final int SLOW_CALL_SECONDS = 4;

    private static final String CALL_DURATION_FILE = "cloud-call-seconds";

    /**
     * A shell script that moves floating addresses to a node. Its format arguments are:
     *
     * <ol>
     * <li>the directory in which the script records the owner of each address
     * <li>the node's name
     * <li>the {@code case} branches, one per address
     * <li>a file with the duration of an API call in seconds. One call moves all addresses of a subnet
     * </ol>
     */
    private static final String HOOK_SCRIPT = """
            cd %s || exit
            action=$1
            shift
            for address; do
                [ "$(cat "$address" 2>/dev/null)" != %s ] || continue
                [ "$action" = take ] || exit 1
                [ "${address%%[.:]*}" = "$subnet" ] || sleep "$(cat %4$s)"
                subnet=${address%%[.:]*}
                case $address in
            %3$s
                esac || exit
                echo %2$s >"$address"
            done
            """;

    private final Lab lab;
    private final Scenario scenario;
    private final Network network;
    private final Path ownerDirectory;

    Cloud(Lab lab, Scenario scenario, Network network, List<Node> nodes, List<Address> floatingAddresses) {
        this.lab = lab;
        this.scenario = scenario;
        this.network = network;
        this.ownerDirectory = lab.file("cloud");
        Run.command("mkdir", ownerDirectory.toString());
        setSlow(false);
        for (Node node : nodes) {
            String branches = floatingAddresses.stream()
                    .flatMap(address -> Stream.of(Family.values()).map(family -> caseBranch(address, family, node)))
                    .collect(Collectors.joining("\n"));
            lab.write(
                    node + "-hook",
                    HOOK_SCRIPT.formatted(ownerDirectory, node, branches, lab.file(CALL_DURATION_FILE)));
        }
    }

    /** Sets whether the next API calls take seconds, if the scenario has {@link Feature#SLOW_ADDRESS_HOOK}. */
    void setSlow(boolean isSlow) {
        int seconds = isSlow && scenario.has(Feature.SLOW_ADDRESS_HOOK) ? SLOW_CALL_SECONDS : 0;
        lab.write(CALL_DURATION_FILE, String.valueOf(seconds));
    }

    private String caseBranch(Address address, Family family, Node node) {
        String mac = Network.mac(Address.node(address.net(), node.index));
        Stream<String> serverCommands = network.neighbours(true).stream()
                .filter(_ -> address.net() == scenario.serverNet())
                .map(server -> neighbourCommand(server, "eth0", mac));
        return Stream.concat(Stream.of(neighbourCommand(network.router, "eth" + address.net(), mac)), serverCommands)
                .collect(Collectors.joining(" && ", address.text(family) + ") ", " ;;"));
    }

    private static String neighbourCommand(Host host, String device, String mac) {
        return "ip -n %s neighbour replace \"$address\" dev %s lladdr %s nud permanent"
                .formatted(host.namespace(), device, mac);
    }

    /** Waits until the address hook script has moved all floating addresses to {@code master}. */
    void awaitRoutedTo(Node master) {
        OPERATIONS_SUCCEED.await(TIMEOUT, () -> {
            String unmoved = Run.shell("grep -rLx %s %s || true".formatted(master, ownerDirectory));
            return Violation.unless(unmoved.isBlank(), "the hook of " + master + " has not taken " + unmoved);
        });
    }
}
