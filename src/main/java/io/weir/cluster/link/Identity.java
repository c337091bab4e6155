package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.UUID;

/**
 * A node's identity, sent encrypted at the beginning of a link. Later versions may append fields: what follows the known
 * ones is ignored.
 *
 * @param node name of the node
 * @param boot a new id for each start of the process
 * @param address address where peers reach it
 * @param age time since its start; an age and no timestamp, because the clocks of hosts differ
 * @param holdsSplices whether it reads frames with spliced flows. Sent as the lowest bit of a byte that earlier versions lack
 */
public record Identity(NodeId node, UUID boot, PeerAddress address, Duration age, boolean holdsSplices) {

    private static final int SPLICES = 1;

    /** A node of this version. */
    public Identity(NodeId node, UUID boot, PeerAddress address, Duration age) {
        this(node, boot, address, age, true);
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
            if (holdsSplices) {
                out.writeByte(SPLICES);
            }
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
        return bytes.toByteArray();
    }

    static Identity of(byte[] bytes) throws RefusedLinkException {
        try (DataInputStream in = new DataInputStream(new ByteArrayInputStream(bytes))) {
            UUID boot = new UUID(in.readLong(), in.readLong());
            NodeId node = new NodeId(in.readUTF());
            PeerAddress address = new PeerAddress(in.readUTF(), in.readUnsignedShort());
            Duration age = Duration.ofMillis(Math.max(0, in.readLong()));
            int abilities = in.available() > 0 ? in.readUnsignedByte() : 0;
            return new Identity(node, boot, address, age, (abilities & SPLICES) != 0);
        } catch (IOException | IllegalArgumentException malformed) {
            throw new RefusedLinkException(LinkRefusal.MALFORMED);
        }
    }
}
