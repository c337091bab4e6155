package io.weir.stats;

import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.Locale;

/**
 * A pagination cursor for the list of connections, which is sorted by client, VIP and protocol. Unlike an offset, it
 * stays valid when connections are added or removed.
 */
public record Cursor(Flow.Peer client, Flow.Peer vip, Protocol protocol) implements Comparable<Cursor> {

    public static Cursor of(Flow flow) {
        return new Cursor(flow.client(), flow.vip(), flow.protocol());
    }

    /** Parses the output of {@link #toString}. Throws {@link IllegalArgumentException} if the text is invalid. */
    public static Cursor parse(String text) {
        String[] parts = text.split(",", -1);
        try {
            if (parts.length != 3) {
                throw new IllegalArgumentException("expected a client, a VIP and a protocol");
            }
            return new Cursor(peer(parts[0]), peer(parts[1]), Protocol.valueOf(parts[2].toUpperCase(Locale.ROOT)));
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(
                    "'" + text + "' is not a valid position: use the value of next from the previous page", e);
        }
    }

    private static Flow.Peer peer(String text) {
        int colon = text.lastIndexOf(':');
        if (colon < 0 || !text.substring(colon + 1).matches("[0-9]{1,5}")) {
            throw new IllegalArgumentException("'" + text + "' has no port");
        }
        String address = text.substring(0, colon);
        boolean bracketed = address.startsWith("[") && address.endsWith("]");
        return new Flow.Peer(
                IpAddress.parse(bracketed ? address.substring(1, address.length() - 1) : address),
                Integer.parseInt(text.substring(colon + 1)));
    }

    @Override
    public int compareTo(Cursor other) {
        // Fast path: the client's address and port almost always decide the order. This code is inlined by hand,
        // because the JVM's C1 compiler would not inline it.
        IpAddress address = client.address();
        IpAddress otherAddress = other.client.address();
        if (address.high() == otherAddress.high() && address.family() == otherAddress.family()) {
            if (address.low() != otherAddress.low()) {
                return Long.compareUnsigned(address.low(), otherAddress.low());
            }
            if (client.port() != other.client.port()) {
                return client.port() - other.client.port();
            }
        }
        int byClient = compare(client, other.client);
        int byVip = byClient != 0 ? byClient : compare(vip, other.vip);
        return byVip != 0 ? byVip : protocol.compareTo(other.protocol);
    }

    private static int compare(Flow.Peer first, Flow.Peer second) {
        int byAddress = first.address().compareTo(second.address());
        return byAddress != 0 ? byAddress : Integer.compare(first.port(), second.port());
    }

    /** The text form, as in {@code 192.0.2.9:40000,192.0.2.80:80,tcp}. */
    @Override
    public String toString() {
        return client + "," + vip + "," + protocol.name().toLowerCase(Locale.ROOT);
    }
}
