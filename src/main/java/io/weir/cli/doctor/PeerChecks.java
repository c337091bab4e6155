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
        this.cluster = AdvertisedAddress.bound(cluster);
        this.security = new LinkSecurity(
                cluster.keyringFile().map(Keyring::read).orElseGet(Keyring::none), cluster.requireForwardSecrecy());
    }

    public List<Finding> peers() {
        PeerAddress own = new PeerAddress(cluster.bindAddress().toString(), cluster.bindPort());
        return cluster.seeds().stream()
                .map(PeerAddress::of)
                .filter(seed -> !seed.equals(own))
                .map(this::peer)
                .toList();
    }

    private Finding peer(PeerAddress address) {
        String peer = "the peer " + address;
        String copy = cluster.keyringFile()
                        .map(file -> "copy " + file + " from one node to all others")
                        .orElse("give all nodes the same :keyring-file")
                + ", then 'weir reload' on each";
        return switch (TestHandshake.to(address, cluster.bindAddress(), security)) {
            case TestHandshake.Answered answered
            when answered.hasFirstKey() ->
                good(peer + " answers as " + answered.node().name()
                        + (cluster.keyringFile().isPresent() ? ", and has our key" : ""));
            case TestHandshake.Answered _ ->
                warning(peer + " lacks the first key of our keyring: before you remove a key, " + copy);
            case TestHandshake.Refused refused
            when refused.refusal() == LinkRefusal.NO_KEY ->
                problem(peer + " has a different keyring, so no connections are shared: " + copy);
            case TestHandshake.Refused refused -> problem(peer + " " + refused.why());
            case TestHandshake.Unreachable unreachable ->
                problem(peer + " does not answer (" + unreachable.why()
                        + "): start weir there, and let its TCP port through firewalls");
        };
    }

    /** Checks that the running node uses the keys that are now in the keyring file, rather than older ones. */
    public List<Finding> ownNode() {
        IpAddress bind = cluster.bindAddress();
        String loopback = bind.family() == Family.V4 ? "127.0.0.1" : "::1";
        PeerAddress own = new PeerAddress(bind.isUnspecified() ? loopback : bind.toString(), cluster.bindPort());
        String stale = "the weir on this host has not loaded the current keys of its keyring: weir reload";
        return switch (TestHandshake.to(own, bind, security)) {
            case TestHandshake.Answered answered -> answered.hasFirstKey() ? List.of() : List.of(warning(stale));
            case TestHandshake.Refused refused ->
                List.of(problem(
                        refused.refusal() == LinkRefusal.NO_KEY ? stale : "this host's " + own + " " + refused.why()));
            case TestHandshake.Unreachable unreachable ->
                List.of(warning("the weir on this host does not answer at " + own + " (" + unreachable.why()
                        + "): if :cluster has changed, systemctl restart weir"));
        };
    }
}
