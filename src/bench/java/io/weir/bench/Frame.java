package io.weir.bench;

import java.nio.ByteBuffer;
import java.util.Arrays;

/**
 * A template Ethernet frame. The generator patches the client's address and port into it for each flow.
 *
 * @param addressOffset the offset of the client's IPv4 address, or of the last 32 bits of its IPv6 address
 * @param portOffset the offset of the client's port
 */
record Frame(byte[] bytes, int addressOffset, int portOffset) {

    static final int FIN = 1;
    static final int SYN = 2;
    static final int ACK = 16;

    /** The size of a template frame. It has room for the Ethernet, IPv6 and TCP headers, and must match plan.h. */
    static final int BYTES = 80;

    private static final int ETHERNET_BYTES = 14;
    private static final int TCP_BYTES = 20;
    private static final int TCP = 6;
    private static final int UDP = 17;

    /** Builds a TCP segment from the client to the VIP. */
    static Frame toVip(Addresses addresses, int flags, long sequence, long acknowledgment) {
        return tcp(addresses, true, addresses.vip(), Addresses.VIP_PORT, flags, sequence, acknowledgment);
    }

    /** Builds a TCP segment from the target to the client. */
    static Frame fromTarget(Addresses addresses, int flags, long sequence, long acknowledgment) {
        return tcp(addresses, false, addresses.target(), Addresses.TARGET_PORT, flags, sequence, acknowledgment);
    }

    /** Builds a TCP segment between the client and the address {@code peer}. {@code fromClient} gives the direction. */
    static Frame tcp(
            Addresses addresses,
            boolean fromClient,
            byte[] peer,
            int peerPort,
            int flags,
            long sequence,
            long acknowledgment) {
        ByteBuffer frame = ByteBuffer.allocate(BYTES);
        int transportOffset = writeHeaders(frame, addresses, fromClient, peer, TCP);
        frame.putShort((short) (fromClient ? Addresses.FIRST_CLIENT_PORT : peerPort))
                .putShort((short) (fromClient ? peerPort : Addresses.FIRST_CLIENT_PORT))
                .putInt((int) sequence)
                .putInt((int) acknowledgment)
                .put((byte) 0x50)
                .put((byte) flags)
                .putShort((short) 512);
        frame.putShort(transportOffset + 16, transportChecksum(frame, addresses, transportOffset, TCP));
        return withOffsets(frame, addresses, fromClient, transportOffset);
    }

    /** Builds a UDP datagram between the client and the address {@code peer}. Only IPv6 datagrams get a checksum. */
    static Frame udp(Addresses addresses, boolean fromClient, byte[] peer, int peerPort, int bytes) {
        ByteBuffer frame = ByteBuffer.allocate(bytes);
        int transportOffset = writeHeaders(frame, addresses, fromClient, peer, UDP);
        frame.putShort((short) (fromClient ? Addresses.FIRST_CLIENT_PORT : peerPort))
                .putShort((short) (fromClient ? peerPort : Addresses.FIRST_CLIENT_PORT))
                .putShort((short) (bytes - transportOffset));
        if (!addresses.v4()) {
            frame.putShort(transportOffset + 6, transportChecksum(frame, addresses, transportOffset, UDP));
        }
        return withOffsets(frame, addresses, fromClient, transportOffset);
    }

    /** Returns a copy of this TCP segment with no payload. */
    Frame withoutPayload(Addresses addresses) {
        int transportOffset = ETHERNET_BYTES + (addresses.v4() ? 20 : 40);
        ByteBuffer frame = ByteBuffer.wrap(Arrays.copyOf(bytes, transportOffset + TCP_BYTES));
        if (addresses.v4()) {
            frame.putShort(ETHERNET_BYTES + 2, (short) (frame.capacity() - ETHERNET_BYTES))
                    .putShort(ETHERNET_BYTES + 10, (short) 0);
            frame.putShort(ETHERNET_BYTES + 10, fold(sum(frame, ETHERNET_BYTES, transportOffset)));
        } else {
            frame.putShort(ETHERNET_BYTES + 4, (short) TCP_BYTES);
        }
        frame.putShort(transportOffset + 16, (short) 0);
        frame.putShort(transportOffset + 16, transportChecksum(frame, addresses, transportOffset, TCP));
        return new Frame(frame.array(), addressOffset, portOffset);
    }

    Frame withMacs(byte[] destination, byte[] source) {
        byte[] changed = bytes.clone();
        System.arraycopy(destination, 0, changed, 0, 6);
        System.arraycopy(source, 0, changed, 6, 6);
        return new Frame(changed, addressOffset, portOffset);
    }

    private static Frame withOffsets(ByteBuffer frame, Addresses addresses, boolean fromClient, int transportOffset) {
        int address = addresses.v4() ? (fromClient ? 26 : 30) : (fromClient ? 34 : 50);
        return new Frame(frame.array(), address, fromClient ? transportOffset : transportOffset + 2);
    }

    /** Writes the Ethernet and IP headers, and returns the offset after them. */
    private static int writeHeaders(
            ByteBuffer frame, Addresses addresses, boolean fromClient, byte[] peer, int protocol) {
        byte[] source = fromClient ? addresses.client() : peer;
        byte[] destination = fromClient ? peer : addresses.client();
        frame.put(Router.parseMac(Router.BALANCER_MAC)).position(12).putShort((short)
                (addresses.v4() ? 0x0800 : 0x86dd));
        if (addresses.v4()) {
            frame.put((byte) 0x45).put((byte) 0).putShort((short) (frame.capacity() - ETHERNET_BYTES));
            frame.putInt(0)
                    .put((byte) 64)
                    .put((byte) protocol)
                    .putShort((short) 0)
                    .put(source)
                    .put(destination);
            frame.putShort(ETHERNET_BYTES + 10, fold(sum(frame, ETHERNET_BYTES, ETHERNET_BYTES + 20)));
        } else {
            frame.putInt(0x60000000).putShort((short) (frame.capacity() - ETHERNET_BYTES - 40));
            frame.put((byte) protocol).put((byte) 64).put(source).put(destination);
        }
        return frame.position();
    }

    private static short transportChecksum(ByteBuffer frame, Addresses addresses, int transportOffset, int protocol) {
        int addressesOffset = addresses.v4() ? transportOffset - 8 : transportOffset - 32;
        long sum = sum(frame, addressesOffset, frame.capacity()) + protocol + frame.capacity() - transportOffset;
        short checksum = fold(sum);
        return protocol == UDP && checksum == 0 ? (short) 0xffff : checksum;
    }

    private static long sum(ByteBuffer frame, int from, int to) {
        long sum = 0;
        for (int offset = from; offset < to; offset += 2) {
            sum += offset + 1 < to ? frame.getShort(offset) & 0xffff : (frame.get(offset) & 0xff) << 8;
        }
        return sum;
    }

    private static short fold(long sum) {
        long folded = sum;
        while (folded >>> 16 != 0) {
            folded = (folded & 0xffff) + (folded >>> 16);
        }
        return (short) ~folded;
    }
}
