package io.weir.cluster.link;

import io.weir.model.NodeId;
import io.weir.model.Proxy;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * A node's identity and capabilities, sent encrypted when two nodes connect. A capability says that the node can decode
 * one kind of replicated data.
 *
 * <p>{@link #bytes} defines the wire format, in which the booleans are bits of two capability bytes. Older versions may
 * omit those bytes. Later versions may append fields, so trailing bytes are ignored.
 *
 * @param boot a random id that changes whenever the node's process restarts
 * @param age the time since the node started. It is not a timestamp, because the clocks of hosts differ
 * @param holdsSplices whether the node can decode TCP-spliced flows, whose sequence numbers are translated
 * @param hostName the display name of a node with a generated id. A name that is unsafe for a log or a terminal is
 *     dropped
 * @param holdsSources whether the node can decode flows with source NAT
 * @param holdsDirect whether the node can decode flows with direct server return
 * @param standing the node's readiness for a failover, at the time of the handshake
 * @param holdsPersistence whether the node can decode session persistence entries
 * @param readsCloseFlags whether the node can decode the FIN and RST flags of flows
 * @param holdsCrossFamily whether the node can decode flows between IPv4 and IPv6
 */
public record Identity(
        NodeId node,
        UUID boot,
        PeerAddress address,
        Duration age,
        boolean holdsSplices,
        Optional<String> hostName,
        boolean holdsSources,
        boolean holdsDirect,
        Standing standing,
        boolean holdsPersistence,
        boolean readsCloseFlags,
        boolean holdsCrossFamily) {

    /**
     * A node's readiness for a failover. Peers check it before they move VIPs to or from the node. The two lists
     * contain hashes of peer names; see {@link #mark}.
     *
     * @param isOut whether the node is unable to take a VIP
     * @param owners the peers whose connections are replicated on the node
     * @param incomplete the live peers whose connections are not yet fully replicated on the node
     */
    public record Standing(boolean isOut, List<Integer> owners, List<Integer> incomplete) {

        public static final Standing UNKNOWN = new Standing(false, List.of(), List.of());

        /**
         * The lists {@code owners} and {@code incomplete} are each cut to this length. Both are sent in the identity
         * message, and older Weir versions limit the size of that message.
         */
        private static final int MAX_MARKS = 64;

        public Standing {
            owners = owners.stream().limit(MAX_MARKS).toList();
            incomplete = incomplete.stream().limit(MAX_MARKS).toList();
        }

        private boolean hasMarks() {
            return !owners.isEmpty() || !incomplete.isEmpty();
        }

        public static int mark(NodeId node) {
            return node.name().hashCode();
        }
    }

    private static final int SPLICES = 1;
    private static final int NAMED = 2;
    private static final int SOURCES = 4;
    private static final int DIRECT = 8;
    private static final int OUT = 16;
    private static final int MARKS = 32;
    private static final int PERSISTENCE = 64;
    private static final int CLOSE_FLAGS = 128;
    private static final int CROSS_FAMILY = 1; // in the second capability byte

    private static final Pattern HOST_NAME = Pattern.compile(Proxy.NAME_PATTERN);

    public Identity {
        hostName = hostName.filter(HOST_NAME.asMatchPredicate());
    }

    public Identity(NodeId node, UUID boot, PeerAddress address, Duration age) {
        this(node, boot, address, age, Optional.empty(), Standing.UNKNOWN);
    }

    /** Creates the identity of a node that supports all features of this version. */
    public Identity(
            NodeId node, UUID boot, PeerAddress address, Duration age, Optional<String> hostName, Standing standing) {
        this(node, boot, address, age, true, hostName, true, true, standing, true, true, true);
    }

    /**
     * Whether the node supports {@link LinkKind#CONFIG} links. The handshake has no separate flag for this feature:
     * every node that supports session persistence also supports these links.
     */
    public boolean takesConfigLinks() {
        return holdsPersistence;
    }

    public String name() {
        return hostName.orElseGet(node::name);
    }

    /** Names the node in log messages. */
    String describe() {
        return name() + " at " + address;
    }

    byte[] bytes() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeLong(boot.getMostSignificantBits());
            out.writeLong(boot.getLeastSignificantBits());
            out.writeUTF(node.name());
            out.writeUTF(address.host());
            out.writeShort(address.port());
            out.writeLong(age.toMillis());
            if (holdsSplices || hostName.isPresent()) {
                out.writeByte((holdsSplices ? SPLICES : 0)
                        | (hostName.isPresent() ? NAMED : 0)
                        | (holdsSources ? SOURCES : 0)
                        | (holdsDirect ? DIRECT : 0)
                        | (holdsPersistence ? PERSISTENCE : 0)
                        | (readsCloseFlags ? CLOSE_FLAGS : 0)
                        | (standing.isOut() ? OUT : 0)
                        | (standing.hasMarks() ? MARKS : 0));
            }
            if (hostName.isPresent()) {
                out.writeUTF(hostName.get());
            }
            if (standing.hasMarks()) {
                write(out, standing.owners());
                write(out, standing.incomplete());
            }
            if (holdsCrossFamily) {
                out.writeByte(CROSS_FAMILY);
            }
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        return bytes.toByteArray();
    }

    private static void write(DataOutputStream out, List<Integer> marks) throws IOException {
        out.writeByte(marks.size());
        for (int mark : marks) {
            out.writeInt(mark);
        }
    }

    private static List<Integer> marks(DataInputStream in) throws IOException {
        List<Integer> marks = new ArrayList<>();
        for (int left = in.readUnsignedByte(); left > 0; left--) {
            marks.add(in.readInt());
        }
        return marks;
    }

    static Identity of(byte[] bytes) throws RefusedLinkException {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
            UUID boot = new UUID(in.readLong(), in.readLong());
            NodeId node = new NodeId(in.readUTF());
            PeerAddress address = new PeerAddress(in.readUTF(), in.readUnsignedShort());
            Duration age = Duration.ofMillis(Math.max(0, in.readLong()));
            int abilities = in.available() > 0 ? in.readUnsignedByte() : 0;
            Optional<String> hostName = (abilities & NAMED) != 0 ? Optional.of(in.readUTF()) : Optional.empty();
            boolean hasMarks = (abilities & MARKS) != 0;
            return new Identity(
                    node,
                    boot,
                    address,
                    age,
                    (abilities & SPLICES) != 0,
                    hostName,
                    (abilities & SOURCES) != 0,
                    (abilities & DIRECT) != 0,
                    new Standing(
                            (abilities & OUT) != 0, hasMarks ? marks(in) : List.of(), hasMarks ? marks(in) : List.of()),
                    (abilities & PERSISTENCE) != 0,
                    (abilities & CLOSE_FLAGS) != 0,
                    in.available() > 0 && (in.readUnsignedByte() & CROSS_FAMILY) != 0);
        } catch (IOException | IllegalArgumentException malformed) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }
}
