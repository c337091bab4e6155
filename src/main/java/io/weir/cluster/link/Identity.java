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
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.regex.Pattern;

/**
 * A node's description of itself, sent when two nodes connect. New fields must go at the end of the message, where
 * older versions ignore them.
 *
 * @param bootId a random id that changes on every restart
 * @param uptime sent instead of a start time, because the hosts' clocks differ
 * @param hostName the name to display, if any
 * @param readiness whether the node is ready to take over a VIP, as of this message
 */
public record Identity(
        NodeId node,
        UUID bootId,
        PeerAddress address,
        Duration uptime,
        Optional<String> hostName,
        Readiness readiness,
        Set<Capability> capabilities) {

    /**
     * An optional feature of the replication protocol. A node announces each feature with a flag. If an older version
     * omits a flag, the feature counts as unsupported.
     */
    public enum Capability {
        SPLICING(1),
        SOURCE_NAT(4),
        DIRECT_RETURN(8),
        PERSISTENCE(64),
        CLOSE_FLAGS(128),
        CROSS_FAMILY(256);

        private final int bit;

        Capability(int bit) {
            this.bit = bit;
        }
    }

    /**
     * A node's readiness to take over a VIP.
     *
     * @param owners the name hashes of the peers that have replicated flows to the node
     * @param incomplete the name hashes of the peers that have not replicated all their flows yet
     */
    public record Readiness(boolean isUnready, List<Integer> owners, List<Integer> incomplete) {

        public static final Readiness UNKNOWN = new Readiness(false, List.of(), List.of());

        /**
         * The size limit of {@code owners} and {@code incomplete}. Older Weir versions reject a handshake message that
         * is too large.
         */
        private static final int MAX_HASHES = 64;

        public Readiness {
            owners = owners.stream().limit(MAX_HASHES).toList();
            incomplete = incomplete.stream().limit(MAX_HASHES).toList();
        }

        private boolean hasHashes() {
            return !owners.isEmpty() || !incomplete.isEmpty();
        }

        public static int nameHash(NodeId node) {
            return node.name().hashCode();
        }
    }

    // Bits of the encoded identity's first flag byte. That byte also holds the Capability bits.
    private static final int HAS_NAME = 2;
    private static final int UNREADY = 16;
    private static final int HAS_HASHES = 32;

    private static final Pattern HOST_NAME = Pattern.compile(Proxy.NAME_PATTERN);

    public Identity {
        hostName = hostName.filter(HOST_NAME.asMatchPredicate());
    }

    public Identity(NodeId node, UUID bootId, PeerAddress address, Duration uptime) {
        this(node, bootId, address, uptime, Optional.empty(), Readiness.UNKNOWN);
    }

    public Identity(
            NodeId node,
            UUID bootId,
            PeerAddress address,
            Duration uptime,
            Optional<String> hostName,
            Readiness readiness) {
        this(node, bootId, address, uptime, hostName, readiness, Set.of(Capability.values()));
    }

    public boolean has(Capability capability) {
        return capabilities.contains(capability);
    }

    /**
     * Whether the node accepts {@link LinkKind#CONFIG} links. There is no capability flag for this feature, so test
     * {@code PERSISTENCE} instead: every Weir version that sets that flag also accepts these links.
     */
    public boolean acceptsConfigLinks() {
        return has(Capability.PERSISTENCE);
    }

    public String name() {
        return hostName.orElseGet(node::name);
    }

    String describe() {
        return name() + " at " + address;
    }

    byte[] bytes() {
        ByteArrayOutputStream bytes = new ByteArrayOutputStream();
        try (DataOutputStream out = new DataOutputStream(bytes)) {
            out.writeLong(bootId.getMostSignificantBits());
            out.writeLong(bootId.getLeastSignificantBits());
            out.writeUTF(node.name());
            out.writeUTF(address.host());
            out.writeShort(address.port());
            out.writeLong(uptime.toMillis());
            int flags = capabilities.stream().mapToInt(cap -> cap.bit).sum()
                    | (hostName.isPresent() ? HAS_NAME : 0)
                    | (readiness.isUnready() ? UNREADY : 0)
                    | (readiness.hasHashes() ? HAS_HASHES : 0);
            if (has(Capability.SPLICING) || hostName.isPresent()) {
                out.writeByte(flags);
            }
            if (hostName.isPresent()) {
                out.writeUTF(hostName.get());
            }
            if (readiness.hasHashes()) {
                write(out, readiness.owners());
                write(out, readiness.incomplete());
            }
            if (flags > 0xff) {
                out.writeByte(flags >> 8);
            }
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        return bytes.toByteArray();
    }

    private static void write(DataOutputStream out, List<Integer> hashes) throws IOException {
        out.writeByte(hashes.size());
        for (int hash : hashes) {
            out.writeInt(hash);
        }
    }

    private static List<Integer> readHashes(DataInputStream in) throws IOException {
        List<Integer> hashes = new ArrayList<>();
        for (int remaining = in.readUnsignedByte(); remaining > 0; remaining--) {
            hashes.add(in.readInt());
        }
        return hashes;
    }

    static Identity of(byte[] bytes) throws RefusedLinkException {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
            UUID bootId = new UUID(in.readLong(), in.readLong());
            NodeId node = new NodeId(in.readUTF());
            PeerAddress address = new PeerAddress(in.readUTF(), in.readUnsignedShort());
            Duration uptime = Duration.ofMillis(Math.max(0, in.readLong()));
            int flags = in.available() > 0 ? in.readUnsignedByte() : 0;
            Optional<String> hostName = (flags & HAS_NAME) != 0 ? Optional.of(in.readUTF()) : Optional.empty();
            boolean hasHashes = (flags & HAS_HASHES) != 0;
            Readiness readiness = new Readiness(
                    (flags & UNREADY) != 0,
                    hasHashes ? readHashes(in) : List.of(),
                    hasHashes ? readHashes(in) : List.of());
            int allFlags = flags | (in.available() > 0 ? in.readUnsignedByte() << 8 : 0);
            Set<Capability> capabilities = EnumSet.allOf(Capability.class);
            capabilities.removeIf(cap -> (allFlags & cap.bit) == 0);
            return new Identity(node, bootId, address, uptime, hostName, readiness, Set.copyOf(capabilities));
        } catch (IOException | IllegalArgumentException malformed) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }
}
