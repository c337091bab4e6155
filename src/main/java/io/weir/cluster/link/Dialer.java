package io.weir.cluster.link;

import io.weir.cluster.link.LinkHandler.DialResult;
import io.weir.model.IpAddress;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.net.ConnectException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.net.StandardSocketOptions;
import java.net.UnknownHostException;
import java.nio.channels.Channel;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;

record Dialer(IpAddress bind, LinkContext context) {

    static final int HANDSHAKE_TIMEOUT_MILLIS = 2000;
    static final int BUFFER_BYTES = 16 << 10;

    String nameOf(DialTarget destination) {
        Optional<String> name = destination.node().map(context.handler()::nameOf);
        return name.map(known -> known + " at ").orElse("") + destination.address();
    }

    /** @param onConnected called when the TCP connection is established, before the handshake */
    DialedConnection dial(DialTarget destination, LinkKind kind, Runnable onConnected) throws IOException {
        PeerAddress address = destination.address();
        InetSocketAddress remote = address.resolve();
        if (remote.isUnresolved()) {
            throw new UnknownHostException(address.host() + " has no address");
        }
        SocketChannel channel = SocketChannel.open();
        ScheduledFuture<?> deadline =
                context.timer().schedule(() -> closeQuietly(channel), HANDSHAKE_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS);
        try {
            connect(channel.socket(), bind, remote);
            onConnected.run();
            channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
            Handshake handshake = context.handshake(List.of());
            Session session = handshake.connect(
                    kind,
                    peer -> {
                        requireIntendedPeer(destination, peer);
                        return handshake.self();
                    },
                    new BufferedInputStream(channel.socket().getInputStream(), BUFFER_BYTES),
                    new BufferedOutputStream(channel.socket().getOutputStream(), BUFFER_BYTES));
            if (!deadline.cancel(false)) {
                throw new SocketTimeoutException("no answer in " + HANDSHAKE_TIMEOUT_MILLIS + " ms");
            }
            return new DialedConnection(channel, context.admit(session, remote.getAddress()), context.refusals());
        } catch (RefusedLinkException refused) {
            closeQuietly(channel);
            // Do not count TRUNCATED, which only means that the peer hung up. WRONG_NODE has been counted already.
            if (refused.refusal() != LinkRefusal.TRUNCATED && refused.refusal() != LinkRefusal.WRONG_NODE) {
                context.refusals().add(refused.refusal(), "the node at " + address);
            }
            throw refused;
        } catch (IOException | RuntimeException error) {
            closeQuietly(channel);
            throw error;
        } finally {
            deadline.cancel(false);
        }
    }

    static void connect(Socket socket, IpAddress bind, InetSocketAddress remote) throws IOException {
        IpAddress target = IpAddress.of(remote.getAddress());
        if (!bind.isUnspecified() && bind.family() == target.family()) {
            socket.bind(new InetSocketAddress(bind.toInetAddress(), 0));
        }
        socket.connect(remote, HANDSHAKE_TIMEOUT_MILLIS);
    }

    private void requireIntendedPeer(DialTarget dialed, Identity identity) throws IOException {
        DialResult verdict = dialed.node()
                .map(node -> node.equals(identity.node()) ? DialResult.WANTED : DialResult.WRONG_NODE)
                .orElseGet(() -> context.handler().checkDialed(dialed.address(), identity));
        String peer = identity.describe();
        switch (verdict) {
            case WANTED -> {}
            case MEMBER_ELSEWHERE ->
                throw new DeclinedLinkException("the address belongs to " + peer + ", which is already a member");
            case WRONG_NODE -> {
                String description = peer + ", which accepted a connection meant for " + nameOf(dialed) + ",";
                context.refusals().add(LinkRefusal.WRONG_NODE, description);
                throw new RefusedLinkException(LinkRefusal.WRONG_NODE);
            }
        }
    }

    /** Whether either node rejected the handshake. A timeout does not count. */
    static boolean isRejection(IOException error) {
        return error instanceof DeclinedLinkException
                || (error instanceof RefusedLinkException refused && refused.refusal() != LinkRefusal.TRUNCATED);
    }

    static String describe(IOException error) {
        return switch (error) {
            case ConnectException refused ->
                String.valueOf(refused.getMessage()).toLowerCase(Locale.ROOT);
            case ClosedChannelException _ -> "no answer in " + HANDSHAKE_TIMEOUT_MILLIS + " ms";
            default -> error.getMessage() == null ? error.toString() : error.getMessage();
        };
    }

    static void closeQuietly(Channel channel) {
        try {
            channel.close();
        } catch (IOException ignored) {
            // The channel is being discarded anyway.
        }
    }
}
