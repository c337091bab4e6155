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
 * A node's identity, sent encrypted at the beginning of a link. Later versions may append fields: what follows the known
 * ones is ignored.
 *
 * @param node id of the node
 * @param boot a new id for each start of the process
 * @param address address where peers reach it
 * @param age time since its start; an age and no timestamp, because the clocks of hosts differ
 * @param holdsSplices whether it reads frames with spliced flows. Sent as the lowest bit of a byte that earlier versions lack
 * @param hostName what people call a node whose id is generated. Follows that byte if its second bit is set. A name that is not
 *     fit for a log or a terminal is left out
 * @param holdsSources whether it reads frames with flows whose source is translated: the third bit of that byte
 * @param holdsDirect whether it reads frames with flows of direct server return: the fourth bit
 * @param standing at the moment of the handshake
 * @param holdsPersistence whether it reads frames with stored clients: the seventh bit
 * @param readsCloseFlags whether it reads frames with the FINs and RSTs of flows: the eighth bit, so the next
 *     ability needs another byte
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
        boolean readsCloseFlags) {

    /**
     * What a caller may want to know before it hands VIPs over or takes them.
     *
     * @param isOut whether the node could take no VIP: the fifth bit
     * @param owners the {@link #mark} of each node whose connections it holds
     * @param incomplete the same for the living nodes of whose connections it lacks some. If the sixth bit is set, both lists come last,
     *     each after its length (1)
     */
    public record Standing(boolean isOut, List<Integer> owners, List<Integer> incomplete) {

        public static final Standing UNKNOWN = new Standing(false, List.of(), List.of());

        /** So many fit the frame that earlier versions accept. */
        private static final int MOST_MARKS = 64;

        public Standing {
            owners = owners.stream().limit(MOST_MARKS).toList();
            incomplete = incomplete.stream().limit(MOST_MARKS).toList();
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

    private static final Pattern HOST_NAME = Pattern.compile(Proxy.NAME_PATTERN);

    public Identity {
        hostName = hostName.filter(HOST_NAME.asMatchPredicate());
    }

    /** A node of this version that goes by its id. */
    public Identity(NodeId node, UUID boot, PeerAddress address, Duration age) {
        this(node, boot, address, age, Optional.empty(), Standing.UNKNOWN);
    }

    /** A node with all capabilities of this version. */
    public Identity(
            NodeId node, UUID boot, PeerAddress address, Duration age, Optional<String> hostName, Standing standing) {
        this(node, boot, address, age, true, hostName, true, true, standing, true, true);
    }

    /** Stored clients and {@link LinkKind#CONFIG} came with the same version, and share a bit. */
    public boolean takesConfigLinks() {
        return holdsPersistence;
    }

    /** Its host name, else its id. */
    public String name() {
        return hostName.orElseGet(node::name);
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
                    (abilities & CLOSE_FLAGS) != 0);
        } catch (IOException | IllegalArgumentException malformed) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }
}
