package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;
import java.util.Arrays;

/** The payload of an IP packet: TCP, UDP, ICMP or other bytes. */
public sealed interface Transport {

    int FIN = 1;
    int SYN = 2;
    int RST = 4;
    int PSH = 8;
    int ACK = 16;

    int ICMP = 1;
    int TCP = 6;
    int UDP = 17;
    int ICMPV6 = 58;

    /** The protocol number in the IP header. */
    int protocol();

    /** Serializes the payload. The addresses are needed for the checksum's pseudo header. */
    byte[] bytes(IpAddress source, IpAddress destination);

    /** A copy with another source port; unchanged if the protocol has no ports. */
    default Transport withSourcePort(int port) {
        return this;
    }

    default Transport withDestinationPort(int port) {
        return this;
    }

    record Tcp(
            int sourcePort,
            int destinationPort,
            int flags,
            int sequence,
            int acknowledgment,
            int window,
            byte[] options,
            byte[] data)
            implements Transport {

        public Tcp(
                int sourcePort,
                int destinationPort,
                int flags,
                int sequence,
                int acknowledgment,
                byte[] options,
                byte[] data) {
            this(sourcePort, destinationPort, flags, sequence, acknowledgment, 0xfaf0, options, data);
        }

        /** Parses the TCP segment in an Ethernet frame. The IP header must have no options. */
        static Tcp parse(byte[] frame) {
            ByteBuffer bytes = ByteBuffer.wrap(frame);
            int ipOffset = bytes.getChar(12) == 0x8100 ? 18 : 14;
            int offset = ipOffset + (frame[ipOffset] >> 4 == 4 ? 20 : 40);
            int dataOffset = offset + (frame[offset + 12] >> 4 & 15) * 4;
            return new Tcp(
                    bytes.getChar(offset),
                    bytes.getChar(offset + 2),
                    frame[offset + 13] & 0xff,
                    bytes.getInt(offset + 4),
                    bytes.getInt(offset + 8),
                    bytes.getChar(offset + 14),
                    Arrays.copyOfRange(frame, offset + 20, dataOffset),
                    Arrays.copyOfRange(frame, dataOffset, frame.length));
        }

        /**
         * Replaces a TCP checksum of 0xffff, which XDP writes, with the usual 0x0000. Both values mean zero in one's
         * complement, and are equally valid (RFC 1624 section 5).
         */
        static byte[] normalizeZeroChecksum(byte[] frame) {
            boolean v4 = frame[14] >> 4 == 4;
            int offset = v4 ? 50 : 70;
            ByteBuffer bytes = ByteBuffer.wrap(frame.clone());
            if (frame[v4 ? 23 : 20] == TCP && offset + 2 <= frame.length && bytes.getShort(offset) == -1) {
                bytes.putShort(offset, (short) 0);
            }
            return bytes.array();
        }

        boolean has(int flag) {
            return (flags & flag) != 0;
        }

        @Override
        public int protocol() {
            return TCP;
        }

        @Override
        public Transport withSourcePort(int port) {
            return new Tcp(port, destinationPort, flags, sequence, acknowledgment, window, options, data);
        }

        @Override
        public Transport withDestinationPort(int port) {
            return new Tcp(sourcePort, port, flags, sequence, acknowledgment, window, options, data);
        }

        @Override
        public byte[] bytes(IpAddress source, IpAddress destination) {
            ByteBuffer segment = ByteBuffer.allocate(20 + options.length + data.length);
            segment.putShort((short) sourcePort).putShort((short) destinationPort);
            segment.putInt(sequence).putInt(acknowledgment);
            segment.put((byte) ((20 + options.length) / 4 << 4)).put((byte) flags);
            segment.putShort((short) window).putShort((short) 0).putShort((short) 0);
            segment.put(options).put(data);
            Checksum sum = new Checksum()
                    .addPseudoHeader(source, destination, TCP, segment.capacity())
                    .add(segment.array());
            return segment.putShort(16, (short) sum.value()).array();
        }
    }

    record Udp(int sourcePort, int destinationPort, boolean hasChecksum, byte[] data) implements Transport {

        public Udp withData(byte[] newData) {
            return new Udp(sourcePort, destinationPort, hasChecksum, newData);
        }

        @Override
        public int protocol() {
            return UDP;
        }

        @Override
        public Transport withSourcePort(int port) {
            return new Udp(port, destinationPort, hasChecksum, data);
        }

        @Override
        public Transport withDestinationPort(int port) {
            return new Udp(sourcePort, port, hasChecksum, data);
        }

        @Override
        public byte[] bytes(IpAddress source, IpAddress destination) {
            ByteBuffer datagram = ByteBuffer.allocate(8 + data.length);
            datagram.putShort((short) sourcePort).putShort((short) destinationPort);
            datagram.putShort((short) datagram.capacity()).putShort((short) 0).put(data);
            if (hasChecksum) {
                int sum = new Checksum()
                        .addPseudoHeader(source, destination, UDP, datagram.capacity())
                        .add(datagram.array())
                        .value();
                datagram.putShort(6, (short) (sum == 0 ? 0xffff : sum)); // RFC 768: a checksum of 0 is sent as all ones
            }
            return datagram.array();
        }
    }

    /**
     * An ICMP or ICMPv6 message.
     *
     * @param restOfHeader the second 32-bit word of the header, which holds the MTU or is unused
     */
    record Icmp(Family family, int type, int code, int restOfHeader, byte[] body) implements Transport {

        @Override
        public int protocol() {
            return family == Family.V4 ? ICMP : ICMPV6;
        }

        @Override
        public byte[] bytes(IpAddress source, IpAddress destination) {
            ByteBuffer message = ByteBuffer.allocate(8 + body.length);
            message.put((byte) type)
                    .put((byte) code)
                    .putShort((short) 0)
                    .putInt(restOfHeader)
                    .put(body);
            Checksum sum = new Checksum().add(message.array());
            if (family == Family.V6) {
                sum.addPseudoHeader(source, destination, ICMPV6, message.capacity());
            }
            return message.putShort(2, (short) sum.value()).array();
        }
    }

    /** Any other bytes: an unknown protocol, or a fragment of a datagram. */
    record Raw(int protocol, byte[] data) implements Transport {

        @Override
        public byte[] bytes(IpAddress source, IpAddress destination) {
            return data;
        }
    }
}
