package io.weir.cluster;

import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.Identity;
import io.weir.cluster.link.Keyring;
import io.weir.cluster.link.LinkHandler;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.LinkSecurity;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import io.weir.flow.Replication;
import io.weir.flow.persistence.PersistenceExchange;
import io.weir.model.Cluster;
import io.weir.model.Cluster.Seed;
import io.weir.model.NodeId;
import io.weir.model.Subscription;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the cluster's members and the links to them. A node without peers works alone and keeps looking for peers. */
public final class Membership implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Membership.class);

    /** The size limit for gossip. It is low, because each message is sent to every node several times. */
    private static final int MAX_GOSSIP_BYTES = 32 << 10;

    private final NodeId self;
    private final UUID bootId = UUID.randomUUID();
    private final long startNanos = System.nanoTime();
    private final PeerAddress address;
    private final Roster roster;
    private final PeerSearch search;
    private final NameClash clash = new NameClash();
    private final Aliases aliases;
    private final Links links;
    private final FlowLinks flows;
    private final ConfigLinks configs = new ConfigLinks(this);
    private final Swim swim;
    private final Optional<String> hostName;
    private final NodeNames names = new NodeNames();
    private final MembershipChanges changes;
    private final LinkTransport transport;
    private volatile Supplier<Identity.Readiness> readiness = () -> Identity.Readiness.UNKNOWN;
    private volatile boolean announcesLeave = true;
    private volatile BiConsumer<NodeId, byte[]> factReceiver = (_, _) -> {};

    /**
     * Opens the port that peers connect to. The node joins the cluster only when {@link #start} is called.
     *
     * @param hostName the node's display name; if empty, its id is used
     * @throws IllegalStateException if the port cannot be opened or a setting is wrong
     */
    public Membership(NodeId self, Optional<String> hostName, Cluster settings, Keyring keyring) {
        Swim.requireHostName();
        this.self = self;
        this.hostName = hostName;
        this.roster = new Roster(self);
        this.address = new PeerAddress(AdvertisedAddress.of(settings).toString(), settings.bindPort());
        names.remember(identity());
        List<PeerAddress> seeds = peerSeeds(settings.seeds());
        this.aliases = new Aliases(address, roster::isPresent);
        this.search = new PeerSearch(seeds, address, aliases, settings.gossip().pushPull());
        this.links = listen(settings, keyring);
        this.flows = new FlowLinks(links);
        this.changes = new MembershipChanges(roster, this, links, flows);
        AllowlistCodec codec = new AllowlistCodec(changes::onStatus);
        UnaryOperator<PeerAddress> resolver = dialed -> aliases.resolve(dialed, System.nanoTime());
        this.transport = new LinkTransport(address, links, codec, resolver, this::maintainAndFindMissingPeers);
        this.swim = new Swim(
                Swim.config(self, bootId, seeds, settings.gossip(), settings.detection(), transport, codec),
                settings.gossip(),
                changes);
    }

    /** Throws IllegalStateException unless this host's name resolves and it has an address to advertise to peers. */
    public static void requireHost(Cluster settings) {
        Swim.requireHostName();
        AdvertisedAddress.of(AdvertisedAddress.resolveAuto(settings));
    }

    private List<PeerAddress> peerSeeds(List<Seed> seeds) {
        return seeds.stream()
                .map(PeerAddress::of)
                .filter(seed -> !seed.equals(address))
                .toList();
    }

    private Links listen(Cluster settings, Keyring keyring) {
        LinkSecurity security = new LinkSecurity(keyring, settings.requireForwardSecrecy());
        try {
            return new Links(settings.bindAddress(), settings.bindPort(), security, this::identity, new LinkEvents());
        } catch (IOException e) {
            throw new IllegalStateException(
                    "cannot listen for peers on " + settings.bindAddress().beforePort() + ":" + settings.bindPort()
                            + " (" + e.getMessage() + "): correct :bind-address or :bind-port of :cluster,"
                            + " or stop the program that uses the port",
                    e);
        }
    }

    private Identity identity() {
        return new Identity(
                self, bootId, address, Duration.ofNanos(System.nanoTime() - startNanos), hostName, readiness.get());
    }

    /** Sets the supplier that tells peers whether this node is ready to take over a VIP. It must not block. */
    public void setReadinessSupplier(Supplier<Identity.Readiness> supplier) {
        readiness = supplier;
    }

    /** Starts searching for peers in the background. */
    public void start() {
        links.start();
        Thread.ofVirtual().name("weir-cluster-start").start(() -> {
            try {
                swim.start();
            } catch (RuntimeException e) {
                LOG.error("cluster: cannot start the search for peers", e);
            }
        });
    }

    public NodeId self() {
        return self;
    }

    public UUID bootId() {
        return bootId;
    }

    /** Includes this node, and the nodes that recently died or left. */
    public List<Member> members() {
        List<Member> members = new ArrayList<>(roster.snapshot(System.nanoTime()));
        members.add(new Member(
                self, bootId, address, Member.State.ALIVE, Duration.ofNanos(System.nanoTime() - startNanos)));
        members.sort(Comparator.comparing(Member::node));
        return List.copyOf(members);
    }

    public String nameOf(NodeId node) {
        return names.of(node, members().stream().map(Member::node).toList());
    }

    public Set<NodeId> liveNodes() {
        Set<NodeId> live = peers();
        live.add(self);
        return live;
    }

    /** Returns the peers that are cluster members now, as a new mutable set. */
    public Set<NodeId> peers() {
        return roster.snapshot(System.nanoTime()).stream()
                .filter(member -> member.state().isPresent())
                .map(Member::node)
                .collect(Collectors.toCollection(TreeSet::new));
    }

    public Subscription<MembershipEvent> subscribe(int capacity) {
        return changes.events.subscribe(capacity);
    }

    /** The message may arrive twice, out of order or not at all. */
    public void gossip(byte[] content) {
        if (content.length > MAX_GOSSIP_BYTES) {
            throw new IllegalArgumentException("gossip is too large: " + content.length + " bytes");
        }
        swim.gossip(content);
    }

    /** Subscribes to gossip messages. They are queued, so that a slow subscriber cannot delay replies to pings. */
    public Subscription<byte[]> subscribeToGossip(int capacity) {
        return changes.gossips.subscribe(capacity);
    }

    boolean send(NodeId peer, LinkKind kind, byte[] frame) {
        Optional<PeerAddress> destination = roster.address(peer);
        return destination.isPresent() && links.send(DialTarget.node(peer, destination.get()), kind, frame);
    }

    /**
     * Sets the handler for frames in which peers report target state. The handler must throw IllegalArgumentException
     * if a frame is malformed.
     */
    public void onFacts(BiConsumer<NodeId, byte[]> consumer) {
        factReceiver = consumer;
    }

    public void replicateFlows(Replication replication) {
        flows.replicate(replication);
    }

    /** Call this before {@link #start}. */
    public void sharePersistence(PersistenceExchange exchange) {
        flows.share(exchange);
    }

    /** Replaces the seed nodes. The scalecube library may keep contacting a removed seed until this node restarts. */
    public void seeds(List<Seed> seeds) {
        search.seeds(peerSeeds(seeds));
    }

    public boolean forget(NodeId node) {
        Optional<PeerAddress> removed = roster.forget(node);
        // Stop expecting a peer at the removed node's address, unless another member now uses that address.
        removed.filter(peer -> !roster.isPresent(peer)).ifPresent(search::forget);
        removed.ifPresent(peer -> LOG.info("cluster: removed {} at {} from the node list", nameOf(node), peer));
        return removed.isPresent();
    }

    public Links links() {
        return links;
    }

    public ConfigLinks configs() {
        return configs;
    }

    public PeerAddress address() {
        return address;
    }

    /** Runs every second, and returns the peers to retry. */
    private List<PeerAddress> maintainAndFindMissingPeers() {
        changes.expire();
        changes.warnAboutOldPeers();
        return search.next(!peers().isEmpty(), links);
    }

    /** Explains why no seed node answers. Empty until this node has been alone for one push-pull interval. */
    public Optional<String> isolationReason() {
        return search.isolationWarning(links);
    }

    /**
     * Returns the addresses of peers that may be about to join the cluster. An address is dropped if connecting to it
     * fails, or after {@link PeerSearch#JOIN_TIMEOUT}.
     */
    public List<PeerAddress> joining() {
        return olderDuplicate().isPresent() ? List.of() : search.joining(links::isUnavailable, System.nanoTime());
    }

    private void leave() {
        swim.close();
        flows.close();
    }

    /**
     * Returns the address of another node that already had this node's name, if any. After such a clash, this node must
     * restart to join the cluster.
     */
    public Optional<PeerAddress> olderDuplicate() {
        return clash.olderNode();
    }

    /** Sets whether {@link #close} tells the peers that this node leaves. Without that message, they report it as dead. */
    public void setAnnouncesLeave(boolean announces) {
        announcesLeave = announces;
    }

    @Override
    public void close() {
        if (!announcesLeave) {
            changes.stop();
            disconnect();
        }
        swim.close();
        disconnect();
    }

    void disconnect() {
        configs.dropHeldFrames();
        flows.close();
        links.close();
    }

    private final class LinkEvents implements LinkHandler {

        @Override
        public String nameOf(NodeId node) {
            return Membership.this.nameOf(node);
        }

        @Override
        public void onFrame(LinkKind kind, Identity peer, byte[] frame) {
            switch (kind) {
                case CONTROL -> transport.receive(frame);
                case FACTS -> factReceiver.accept(peer.node(), frame);
                case FLOWS -> flows.receive(peer.node(), frame);
                case CONFIG -> configs.receive(peer.node(), frame);
            }
        }

        /**
         * Refuses data links from a node that has the same name as an existing member, because the new node would
         * overwrite that member's data.
         */
        @Override
        public boolean accepts(LinkKind kind, Identity peer) {
            return kind == LinkKind.CONTROL || !roster.isTaken(peer.node(), peer.bootId(), peer.address());
        }

        @Override
        public DialResult checkDialed(PeerAddress dialed, Identity peer) {
            if (!peer.node().equals(self)) {
                names.remember(peer);
            }
            aliases.learn(dialed, peer.address(), System.nanoTime());
            return roster.checkDialed(dialed, peer.node(), peer.address());
        }

        @Override
        public boolean admit(Identity peer) {
            if (peer.node().equals(self)) {
                if (clash.mustLeave(identity(), peer)) {
                    Thread.ofVirtual().name("weir-cluster-out").start(Membership.this::leave);
                }
                return false;
            }
            names.remember(peer);
            configs.onHandshake(peer);
            search.remember(peer.address());
            roster.onHandshake(peer.node(), peer.bootId(), peer.address());
            return true;
        }
    }
}
