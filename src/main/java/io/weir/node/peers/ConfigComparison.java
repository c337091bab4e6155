// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.ConfigLinks;
import io.weir.cluster.Membership;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.config.CanonicalText;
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
final class ConfigComparison {

    private static final long TIMEOUT_SECONDS = 10;

    private final Membership membership;
    private final ConfigLinks links;
    private final Supplier<Desired> configuration;
    private final Supplier<Map<String, VipRole>> vipRoles;
    private final Map<NodeId, ConfigFrame.ConfigHash> peerReports = new ConcurrentHashMap<>();
    private final Map<NodeId, CompletableFuture<String>> pendingRequests = new ConcurrentHashMap<>();
    private final Discovery discovery;
    private final ListingComparison listings = new ListingComparison();
    private Optional<Desired> fingerprinted = Optional.empty();
    private volatile String fingerprint = "";

    ConfigComparison(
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
        Desired current = configuration.get();
        if (!peers.isEmpty() && !fingerprinted.equals(Optional.of(current))) {
            fingerprint = Hashes.fingerprint(text(current));
            fingerprinted = Optional.of(current);
        }
        List<String> roles = vipRoles.get().values().stream()
                .map(VipRole::word)
                .distinct()
                .sorted()
                .toList();
        peers.forEach(peer -> links.send(
                peer, new ConfigFrame.ConfigHash(fingerprint, current.settings().revisions(), roles)));
        Map<String, String> lists = listings.update(discovery.sources(), discovery.listings(), peers, nowMs());
        if (!lists.isEmpty()) {
            peers.forEach(peer -> links.send(peer, new ConfigFrame.DiscoveryHashes(lists)));
        }
    }

    List<String> rolesOf(NodeId peer) {
        ConfigFrame.ConfigHash report = peerReports.get(peer);
        return report == null ? List.of() : report.roles();
    }

    private static long nowMs() {
        return System.nanoTime() / 1_000_000;
    }

    private static Stream<String> text(Desired desired) {
        return CanonicalText.of(desired, secret -> Hashes.fingerprint(Stream.of(secret)));
    }

    private String text() {
        return text(configuration.get()).collect(Collectors.joining());
    }

    void onFrame(NodeId from, ConfigFrame frame) {
        switch (frame) {
            case ConfigFrame.ConfigHash serves -> peerReports.put(from, serves);
            case ConfigFrame.DiscoveryHashes discovers -> listings.onPeerHashes(from, discovers.lists(), nowMs());
            case ConfigFrame.TextRequest _ -> links.send(from, new ConfigFrame.TextReply(text()));
            case ConfigFrame.TextReply(String text) ->
                Optional.ofNullable(pendingRequests.remove(from)).ifPresent(request -> request.complete(text));
            default -> {}
        }
    }

    boolean lacksRevisions(NodeId peer) {
        ConfigFrame.ConfigHash report = peerReports.get(peer);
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
        return listings.differences(nowMs()).stream().map(this::outage).toList();
    }

    private Outage outage(ListingComparison.Difference diff) {
        String text = membership.nameOf(diff.peer()) + " and this node discover different targets from " + diff.source()
                + ", so a failover would change the service: compare 'weir status' on both, and give them the same file or DNS server";
        return new Outage(Outage.Kind.TARGETS_DIFFER, diff.peer().name() + " " + diff.source(), text);
    }

    Map<String, Optional<List<Change>>> differences() {
        Map<String, Optional<List<Change>>> byPeer = new TreeMap<>();
        membership.peers().forEach(peer -> byPeer.put(membership.nameOf(peer), difference(peer)));
        return byPeer;
    }

    private Optional<List<Change>> difference(NodeId peer) {
        CompletableFuture<String> response = pendingRequests.computeIfAbsent(peer, _ -> new CompletableFuture<>());
        String peerText = links.send(peer, new ConfigFrame.TextRequest())
                ? response.completeOnTimeout("", TIMEOUT_SECONDS, TimeUnit.SECONDS)
                        .join()
                : "";
        pendingRequests.remove(peer, response);
        return peerText.isEmpty() ? Optional.empty() : Optional.of(CanonicalText.diff(text(), peerText));
    }
}
