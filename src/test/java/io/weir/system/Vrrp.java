// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.lab.Await;
import io.weir.lab.Host;
import io.weir.lab.Lab;
import io.weir.system.Address.Family;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A fake VRRP that moves the VIPs only when the test says so. Real keepalived would make the tests flaky on a busy
 * machine.
 */
final class Vrrp implements Steering {

    private static final Pattern NEIGHBOUR_ENTRY =
            Pattern.compile("(?<address>\\S+) dev (?<device>\\S+) lladdr (?<mac>\\S+)");

    private final List<Node> nodes;
    private final List<Address> floatingAddresses = new ArrayList<>();
    private final Optional<Cloud> cloud;
    private Node master;

    Vrrp(Lab lab, Scenario scenario, Network network, List<Node> nodes) {
        this.nodes = nodes;
        floatingAddresses.add(network.gateway());
        for (Service service : scenario.services()) {
            if (service.listsSourceAddresses()) {
                floatingAddresses.addAll(service.sourceAddresses());
            }
            floatingAddresses.add(service.vip());
        }
        cloud = scenario.has(Feature.ADDRESS_HOOK)
                ? Optional.of(new Cloud(lab, scenario, network, nodes, floatingAddresses))
                : Optional.empty();
        master = nodes.getFirst();
        claimAddresses(master);
    }

    @Override
    public Node activeNode() {
        return master;
    }

    @Override
    public boolean usesAllNodes() {
        return false;
    }

    @Override
    public void join(Node node) {
        // Nothing to do: without preemption, a joining node becomes the backup.
    }

    @Override
    public void leave(Node node) {
        if (node == master) {
            // After a power-off, nothing forwards until the hook has finished. The clients would time out.
            cloud.ifPresent(provider -> provider.setSlow(node.isPowered()));
            releaseAddresses(node);
            master = backup();
            claimAddresses(master);
            cloud.ifPresent(provider -> provider.awaitRoutedTo(master));
        }
    }

    Node backup() {
        return nodes.get(1 - master.index);
    }

    /**
     * Adds the floating addresses to a node, and announces them to the neighbours. Only IPv4 needs arping. The kernel
     * announces a new IPv6 address itself, provided that the address is added without {@code nodad}.
     */
    void claimAddresses(Node node) {
        node.host()
                .run(forEachAddress("ip address add %1$s dev %3$s; ip address add %2$s dev %3$s preferred_lft 0")
                        + forEachAddress("arping -q -U -c 1 -I %3$s %1$s >/dev/null 2>&1 &"));
    }

    /**
     * Makes a host look up the MAC addresses of the VIPs again.
     *
     * @param announcer the node that announced the VIPs last. This method first waits for its announcements to arrive
     */
    void expireNeighbourEntries(Host host, Node announcer) {
        String links = announcer.host().ip("link show");
        Await.until(
                host.role() + " has received the announcements of " + announcer,
                () -> neighbourEntries(host).allMatch(entry -> links.contains(entry.group("mac"))));
        // Avoid "ip neighbour flush", which can make the host send two ARP requests. Weir would take the second for a
        // retry, and both masters would answer it.
        host.ip(neighbourEntries(host)
                .map(entry -> "neighbour delete " + entry.group("address") + " dev " + entry.group("device"))
                .toArray(String[]::new));
    }

    private Stream<MatchResult> neighbourEntries(Host host) {
        List<InetAddress> floating = floatingAddresses.stream()
                .flatMap(address -> Stream.of(Family.values()).map(address::text))
                .map(InetAddress::ofLiteral)
                .toList();
        return NEIGHBOUR_ENTRY
                .matcher(host.ip("neighbour show"))
                .results()
                .filter(entry -> floating.contains(InetAddress.ofLiteral(entry.group("address"))))
                // A node's ARP request can name a VIP of another subnet. The host never uses or updates that entry.
                .filter(entry -> !host.ip("route get " + entry.group("address")).contains(" via "));
    }

    /** Ends a split brain: the current master releases the VIPs, and {@code winner} becomes the only master. */
    void yieldTo(Node winner) {
        releaseAddresses(master);
        master = winner;
    }

    private void releaseAddresses(Node node) {
        if (node.isPowered()) {
            node.host().run(forEachAddress("ip address delete %1$s/32 dev %3$s; ip address delete %2$s/128 dev %3$s"));
        }
    }

    private String forEachAddress(String command) {
        return floatingAddresses.stream()
                .map(address -> command.formatted(
                        address.text(Family.V4), address.text(Family.V6), Network.device(address.net())))
                .collect(Collectors.joining("\n", "", "\n"));
    }
}
