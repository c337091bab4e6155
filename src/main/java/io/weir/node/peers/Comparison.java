// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.ConfigLinks;
import io.weir.cluster.Membership;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.config.ServedText;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Hashes;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.node.discovery.Discovery;
import io.weir.policy.VipRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Compares this node's configuration with each peer's, by exchanging hashes every second and full texts on demand. The
 * message with the hash also carries the node's VRRP roles.
 */
final class Comparison {

    private static final long TIMEOUT_SECONDS = 10;

    private final Membership membership;
    private final ConfigLinks links;
    private final Supplier<Desired> configuration;
    private final Supplier<Map<String, VipRole>> vipRoles;
    private final Map<NodeId, ConfigFrame.Serves> peerReports = new ConcurrentHashMap<>();
    private final Map<NodeId, CompletableFuture<String>> pendingRequests = new ConcurrentHashMap<>();
    private final Discovery discovery;
    private final ListingComparison listings = new ListingComparison();
    private Optional<Desired> fingerprinted = Optional.empty();
    private volatile String fingerprint = "";

    Comparison(
            Membership membership,
            Supplier<Desired> configuration,
            Supplier<Map<String, VipRole>> vipRoles,
            Discovery discovery) {
        this.vipRoles = vipRoles;
        this.discovery = discovery;
        this.membership = membership;
        this.links = membership.configs();
        this.configuration = configuration;
    }

    void sendFingerprint() {
        Set<NodeId> peers = links.peers();
        peerReports.keySet().retainAll(peers);
        Desired present = configuration.get();
        if (!peers.isEmpty() && !fingerprinted.equals(Optional.of(present))) {
            fingerprint = Hashes.fingerprint(text(present));
            fingerprinted = Optional.of(present);
        }
        List<String> roles = vipRoles.get().values().stream()
                .map(VipRole::word)
                .distinct()
                .sorted()
                .toList();
        peers.forEach(peer -> links.send(
                peer, new ConfigFrame.Serves(fingerprint, present.settings().revisions(), roles)));
        Map<String, String> lists = listings.update(discovery.sources(), discovery.listings(), peers, now());
        if (!lists.isEmpty()) {
            peers.forEach(peer -> links.send(peer, new ConfigFrame.Discovers(lists)));
        }
    }

    List<String> rolesOf(NodeId peer) {
        ConfigFrame.Serves report = peerReports.get(peer);
        return report == null ? List.of() : report.roles();
    }

    private static long now() {
        return System.nanoTime() / 1_000_000;
    }

    private static Stream<String> text(Desired desired) {
        return ServedText.of(desired, secret -> Hashes.fingerprint(Stream.of(secret)));
    }

    private String text() {
        return text(configuration.get()).collect(Collectors.joining());
    }

    void received(NodeId from, ConfigFrame frame) {
        switch (frame) {
            case ConfigFrame.Serves serves -> peerReports.put(from, serves);
            case ConfigFrame.Discovers discovers -> listings.received(from, discovers.lists(), now());
            case ConfigFrame.Show _ -> links.send(from, new ConfigFrame.Served(text()));
            case ConfigFrame.Served(String text) ->
                Optional.ofNullable(pendingRequests.remove(from)).ifPresent(waiting -> waiting.complete(text));
            default -> {}
        }
    }

    boolean lacksRevisions(NodeId peer) {
        ConfigFrame.Serves report = peerReports.get(peer);
        return report != null && !report.hasRevisions();
    }

    List<Outage> differingConfigurations() {
        List<Outage> outages = new ArrayList<>();
        new TreeMap<>(peerReports).forEach((peer, report) -> {
            if (!fingerprint.isEmpty() && !report.fingerprint().equals(fingerprint)) {
                String text = membership.nameOf(peer)
                        + " has a different configuration from this node, so a failover would change the service: 'weir cluster diff' shows the differences";
                outages.add(new Outage(Outage.Kind.CONFIG_DIFFERS, peer.name(), text));
            }
        });
        return outages;
    }

    List<Outage> differingTargets() {
        return listings.differing(now()).stream().map(this::outage).toList();
    }

    private Outage outage(ListingComparison.Difference found) {
        String text =
                membership.nameOf(found.peer()) + " and this node discover different targets from " + found.source()
                        + ", so a failover would change the service: compare 'weir status' on both, and give them the same file or DNS server";
        return new Outage(Outage.Kind.TARGETS_DIFFER, found.peer().name() + " " + found.source(), text);
    }

    Map<String, Optional<List<Change>>> differences() {
        Map<String, Optional<List<Change>>> found = new TreeMap<>();
        membership.peers().forEach(peer -> found.put(membership.nameOf(peer), difference(peer)));
        return found;
    }

    private Optional<List<Change>> difference(NodeId peer) {
        CompletableFuture<String> answer = pendingRequests.computeIfAbsent(peer, _ -> new CompletableFuture<>());
        String peerText = links.send(peer, new ConfigFrame.Show())
                ? answer.completeOnTimeout("", TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .join()
                : "";
        pendingRequests.remove(peer, answer);
        return peerText.isEmpty() ? Optional.empty() : Optional.of(ServedText.between(text(), peerText));
    }
}
