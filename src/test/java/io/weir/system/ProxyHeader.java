// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.util.Arrays;

/** The addresses in a header of the PROXY protocol. */
record ProxyHeader(InetSocketAddress client, InetSocketAddress vip) {

    private static final byte[] V2_SIGNATURE = "\r\n\r\n\0\r\nQUIT\n".getBytes(US_ASCII);

    static ProxyHeader readV1(DataInputStream in) throws IOException {
        StringBuilder line = new StringBuilder();
        for (int next = in.readUnsignedByte(); next != '\n'; next = in.readUnsignedByte()) {
            line.append((char) next);
        }
        if (!line.toString().matches("PROXY TCP[46] [0-9a-f.:]+ [0-9a-f.:]+ \\d+ \\d+\r")) {
            throw new ProtocolException("malformed PROXY header: " + line);
        }
        String[] fields = line.toString().strip().split(" ");
        return new ProxyHeader(
                new InetSocketAddress(InetAddress.ofLiteral(fields[2]), Integer.parseInt(fields[4])),
                new InetSocketAddress(InetAddress.ofLiteral(fields[3]), Integer.parseInt(fields[5])));
    }

    static ProxyHeader readV2(DataInputStream in) throws IOException {
        byte[] signature = new byte[V2_SIGNATURE.length];
        in.readFully(signature);
        int command = in.readUnsignedByte();
        int addressBytes = in.readUnsignedByte() == 0x11 ? 4 : 16;
        if (!Arrays.equals(signature, V2_SIGNATURE)
                || command != 0x21
                || in.readUnsignedShort() != 2 * addressBytes + 4) {
            throw new ProtocolException("malformed PROXY header of version 2");
        }
        InetAddress client = InetAddress.getByAddress(in.readNBytes(addressBytes));
        InetAddress vip = InetAddress.getByAddress(in.readNBytes(addressBytes));
        return new ProxyHeader(
                new InetSocketAddress(client, in.readUnsignedShort()),
                new InetSocketAddress(vip, in.readUnsignedShort()));
    }
}
