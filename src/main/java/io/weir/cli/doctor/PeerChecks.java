package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.cluster.AdvertisedAddress;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkRefusal;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.PeerAddress;
import io.weir.cluster.link.TestHandshake;
import io.weir.model.Cluster;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.Finding;
import java.util.List;

/**
 * Checks that the nodes of a cluster reach each other and have the same keys. The check goes through the whole cluster
 * handshake, because a peer would count an unfinished handshake as a refused connection.
 */
public final class PeerChecks {

    private final Cluster cluster;
    private final LinkSecurity security;

    /** @throws IllegalStateException if the keyring cannot be read */
    public PeerChecks(Cluster cluster) {
        this.cluster = AdvertisedAddress.resolveAuto(cluster);
        this.security = new LinkSecurity(
                cluster.keyringFile().map(Keyring::read).orElseGet(Keyring::none), cluster.requireForwardSecrecy());
    }

    public List<Finding> peers() {
        PeerAddress self = new PeerAddress(cluster.bindAddress().toString(), cluster.bindPort());
        return cluster.seeds().stream()
                .map(PeerAddress::of)
                .filter(seed -> !seed.equals(self))
                .map(this::checkPeer)
                .toList();
    }

    private Finding checkPeer(PeerAddress address) {
        String peer = "the peer " + address;
        String fix = cluster.keyringFile()
                        .map(file -> "copy " + file + " from one node to all others")
                        .orElse("give all nodes the same :keyring-file")
                + ", then 'weir reload' on each";
        return switch (TestHandshake.probe(address, cluster.bindAddress(), security)) {
            case TestHandshake.Success reply
            when reply.hasFirstKey() ->
                good(peer + " answers as " + reply.node().name()
                        + (cluster.keyringFile().isPresent() ? ", and has our key" : ""));
            case TestHandshake.Success _ ->
                warning(peer + " lacks the first key of our keyring: before you remove a key, " + fix);
            case TestHandshake.Refused refused
            when refused.refusal() == LinkRefusal.NO_KEY ->
                problem(peer + " has a different keyring, so no connections are shared: " + fix);
            case TestHandshake.Refused refused -> problem(peer + " " + refused.reason());
            case TestHandshake.Unreachable unreachable ->
                problem(peer + " does not answer (" + unreachable.reason()
                        + "): start weir there, and let its TCP port through firewalls");
        };
    }

    /** Checks that the running node uses the keys that are now in the keyring file, rather than older ones. */
    public List<Finding> localNode() {
        IpAddress bind = cluster.bindAddress();
        String loopback = bind.family() == Family.V4 ? "127.0.0.1" : "::1";
        PeerAddress self = new PeerAddress(bind.isUnspecified() ? loopback : bind.toString(), cluster.bindPort());
        String stale = "the local node has not loaded the current keys of its keyring: weir reload";
        return switch (TestHandshake.probe(self, bind, security)) {
            case TestHandshake.Success reply -> reply.hasFirstKey() ? List.of() : List.of(warning(stale));
            case TestHandshake.Refused refused ->
                List.of(problem(
                        refused.refusal() == LinkRefusal.NO_KEY
                                ? stale
                                : "this host's " + self + " " + refused.reason()));
            case TestHandshake.Unreachable unreachable ->
                List.of(warning("the local node does not answer at " + self + " (" + unreachable.reason()
                        + "): if :cluster has changed, systemctl restart weir"));
        };
    }
}
