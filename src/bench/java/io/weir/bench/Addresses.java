package io.weir.bench;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.ByteBuffer;

/**
 * Gives each benchmark flow its own client address and port, in the same way as plan.h.
 *
 * @param family the IP version
 * @param client the first client address
 */
record Addresses(int family, byte[] client, byte[] vip, byte[] target) {

    static final int VIP_PORT = 80;
    static final int TARGET_PORT = 8080;
    static final int FIRST_CLIENT_PORT = 1024;
    static final int PORT_BITS = 14;

    static final Addresses V4 = of(4, "10.0.0.0", "192.0.2.1", "172.16.2.2");
    static final Addresses V6 = of(6, "fd10::", "fd30::1", "fd20::2");

    private static Addresses of(int family, String client, String vip, String target) {
        return new Addresses(family, bytes(client), bytes(vip), bytes(target));
    }

    boolean v4() {
        return family == 4;
    }

    /** Returns the addresses that a target sees in full NAT: a NAT source address replaces the client's. */
    Addresses translated() {
        return new Addresses(family, bytes(v4() ? "172.17.0.0" : "fd21::"), vip, target);
    }

    /** Returns the client address of the flow with this number. */
    byte[] clientOf(int flow) {
        return ByteBuffer.wrap(client.clone())
                .putInt(client.length - 4, clientWord(clientWord(), flow))
                .array();
    }

    /** Returns the last 32 bits of the first flow's client address. Later flows count up from this value. */
    int clientWord() {
        return word(client, client.length - 4);
    }

    static int clientWord(int first, int flow) {
        return first + (flow >>> PORT_BITS);
    }

    static int clientPort(int flow) {
        return FIRST_CLIENT_PORT + (flow & ((1 << PORT_BITS) - 1));
    }

    static int word(byte[] bytes, int offset) {
        return (bytes[offset] & 0xff) << 24
                | (bytes[offset + 1] & 0xff) << 16
                | (bytes[offset + 2] & 0xff) << 8
                | bytes[offset + 3] & 0xff;
    }

    static byte[] bytes(String address) {
        try {
            return InetAddress.getByName(address).getAddress();
        } catch (UnknownHostException impossible) {
            throw new IllegalArgumentException(address, impossible);
        }
    }
}
