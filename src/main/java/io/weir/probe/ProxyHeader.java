// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.IpAddress;
import io.weir.model.ProxyProtocol;
import java.io.IOException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;

/**
 * The PROXY protocol header of a health check. The header contains the addresses of the check's own connection, because
 * every server accepts that form.
 */
final class ProxyHeader {

    private static final byte[] SIGNATURE = "\r\n\r\n\0\r\nQUIT\n".getBytes(StandardCharsets.US_ASCII);
    private static final byte V2_PROXY = 0x21;
    private static final byte TCP_OVER_IPV4 = 0x11;
    private static final byte TCP_OVER_IPV6 = 0x21;

    private ProxyHeader() {}

    static void send(ProxyProtocol version, Socket socket) throws IOException {
        IpAddress from = IpAddress.of(socket.getLocalAddress());
        IpAddress to = IpAddress.of(socket.getInetAddress());
        boolean isV4 = to.family() == IpAddress.Family.V4;
        int length = 2 * to.bytes().length + 4;
        socket.getOutputStream()
                .write(
                        switch (version) {
                            case V1 ->
                                ("PROXY TCP" + (isV4 ? 4 : 6) + " " + from + " " + to + " " + socket.getLocalPort()
                                                + " " + socket.getPort() + "\r\n")
                                        .getBytes(StandardCharsets.US_ASCII);
                            case V2 ->
                                ByteBuffer.allocate(SIGNATURE.length + 4 + length)
                                        .put(SIGNATURE)
                                        .put(V2_PROXY)
                                        .put(isV4 ? TCP_OVER_IPV4 : TCP_OVER_IPV6)
                                        .putShort((short) length)
                                        .put(from.bytes())
                                        .put(to.bytes())
                                        .putShort((short) socket.getLocalPort())
                                        .putShort((short) socket.getPort())
                                        .array();
                        });
    }
}
