// SPDX-License-Identifier: Apache-2.0
package io.weir.flow.persistence;

import io.weir.flow.Frames;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.stream.Gatherers;

/**
 * The wire format of session persistence entries. A frame consists of a version byte, followed by the entries. The top
 * bit of the version byte is 1 in persistence frames, and 0 in flow frames. Each entry has these fields, with their
 * sizes in bytes:
 *
 * <pre>
 * group (4)  client's address  prefix length (1)  server's address  [port (2)]  age (4)  time left (4)
 * </pre>
 *
 * Each address is preceded by its length (1). A cleared entry has an empty server address and no port. Times are
 * unsigned milliseconds.
 */
public final class PersistenceFrames {
    private static final byte VERSION = (byte) 0x81;
    private static final int MAX_ENTRIES = 1024;
    private static final int MAX_ENTRY_BYTES = 49;

    private PersistenceFrames() {}

    /** Distinguishes persistence frames from flow frames, which share the same link. */
    public static boolean isPersistenceFrame(byte[] frame) {
        return frame.length > 0 && frame[0] < 0;
    }

    static List<byte[]> write(List<PersistenceEntry> entries) {
        return entries.stream()
                .gather(Gatherers.windowFixed(MAX_ENTRIES))
                .map(PersistenceFrames::frame)
                .toList();
    }

    private static byte[] frame(List<PersistenceEntry> entries) {
        ByteBuffer out =
                ByteBuffer.allocate(1 + entries.size() * MAX_ENTRY_BYTES).put(VERSION);
        for (PersistenceEntry entry : entries) {
            byte[] client = entry.key().client().address().bytes();
            byte[] server =
                    entry.server().map(target -> target.address().bytes()).orElse(new byte[0]);
            out.putInt(entry.key().group()).put((byte) client.length).put(client);
            out.put((byte) entry.key().client().prefixLength());
            out.put((byte) server.length).put(server);
            entry.server().ifPresent(target -> out.putShort((short) target.port()));
            out.putInt((int) entry.age().toMillis()).putInt((int) entry.ttl().toMillis());
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    /** Parses a frame. An unknown version yields no entries. Throws IllegalArgumentException if malformed. */
    static List<PersistenceEntry> read(byte[] frame) {
        return frame.length > 0 && frame[0] != VERSION ? List.of() : Frames.parse(frame, PersistenceFrames::entries);
    }

    private static List<PersistenceEntry> entries(ByteBuffer in) {
        List<PersistenceEntry> entries = new ArrayList<>();
        in.get(); // skip the version byte
        while (in.hasRemaining()) {
            PersistenceEntry.Key key = new PersistenceEntry.Key(
                    in.getInt(), new Cidr(IpAddress.ofBytes(Frames.bytes(in)), in.get() & 0xff));
            byte[] server = Frames.bytes(in);
            entries.add(new PersistenceEntry(
                    key,
                    server.length == 0
                            ? Optional.empty()
                            : Optional.of(new Endpoint(IpAddress.ofBytes(server), Optional.empty(), in.getChar())),
                    Duration.ofMillis(Integer.toUnsignedLong(in.getInt())),
                    Duration.ofMillis(Integer.toUnsignedLong(in.getInt()))));
        }
        return entries;
    }
}
