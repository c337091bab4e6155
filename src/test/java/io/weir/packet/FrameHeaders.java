// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.packet.Transport.Tcp;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Optional;

/**
 * The outermost headers of a TCP or UDP frame without VLAN tags and IP options.
 *
 * @param offset where the TCP or UDP header begins
 * @param nextSequence the sequence number that follows a TCP segment
 */
record FrameHeaders(
        IpAddress source,
        int sourcePort,
        IpAddress destination,
        int destinationPort,
        int protocol,
        int offset,
        int nextSequence) {

    static boolean isIpv4(byte[] frame) {
        return frame[14] >> 4 == 4;
    }

    /** Returns empty for other protocols. */
    static Optional<FrameHeaders> of(byte[] frame) {
        int protocol = frame[isIpv4(frame) ? 23 : 20];
        if (protocol != Transport.TCP && protocol != Transport.UDP) {
            return Optional.empty();
        }
        int addressBytes = isIpv4(frame) ? 4 : 16;
        int offset = isIpv4(frame) ? 34 : 54;
        ByteBuffer bytes = ByteBuffer.wrap(frame);
        return Optional.of(new FrameHeaders(
                IpAddress.ofBytes(Arrays.copyOfRange(frame, offset - 2 * addressBytes, offset - addressBytes)),
                bytes.getChar(offset),
                IpAddress.ofBytes(Arrays.copyOfRange(frame, offset - addressBytes, offset)),
                bytes.getChar(offset + 2),
                protocol,
                offset,
                protocol == Transport.TCP ? nextSequence(Tcp.parse(frame)) : 0));
    }

    private static int nextSequence(Tcp segment) {
        return segment.sequence() + segment.data().length + (segment.has(Transport.SYN | Transport.FIN) ? 1 : 0);
    }
}
