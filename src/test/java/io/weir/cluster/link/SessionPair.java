package io.weir.cluster.link;

import io.weir.model.NodeId;
import java.io.IOException;
import java.io.OutputStream;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;

/** Two nodes that run a handshake without a network. All bytes that they send are recorded. */
final class SessionPair {

    static final Identity CLIENT = identity("caller");
    static final Identity SERVER = identity("called");
    static final byte[] KEY_1 = HexFormat.of().parseHex("01".repeat(32));
    static final Keyring KEYRING_1 = keys(1);
    static final Keyring KEYRING_2 = keys(2);

    final Session client;
    final Session server;
    final Pipe toServer;
    final Pipe toClient;

    private SessionPair(Session client, Session server, Pipe toServer, Pipe toClient) {
        this.client = client;
        this.server = server;
        this.toServer = toServer;
        this.toClient = toClient;
    }

    static Identity identity(String name) {
        return new Identity(
                new NodeId(name), UUID.randomUUID(), new PeerAddress("127.0.0.1", 7946), Duration.ofSeconds(1));
    }

    /** Returns a keyring with one key per argument. Each key consists of 32 bytes that all equal the argument. */
    static Keyring keys(int... bytes) {
        StringBuilder text = new StringBuilder();
        for (int b : bytes) {
            text.append(String.format("%02x", b).repeat(32)).append('\n');
        }
        return Keyring.parse("keys", text.toString());
    }

    static SessionPair of(Keyring clientKeys, Keyring serverKeys) throws IOException {
        return of(clientKeys, serverKeys, new RecentNonces());
    }

    /**
     * Runs a handshake between two nodes with the given keyrings.
     *
     * @throws RefusedLinkException if either node refuses the handshake. If both refuse, the answering node's exception
     *     is thrown
     */
    static SessionPair of(Keyring clientKeys, Keyring serverKeys, RecentNonces nonces) throws IOException {
        return of(handshake(CLIENT, clientKeys), handshake(SERVER, serverKeys), nonces, new Pipe(), new Pipe());
    }

    static SessionPair of(Handshake client, Handshake server, RecentNonces nonces, Pipe toServer, Pipe toClient)
            throws IOException {
        CompletableFuture<Session> clientFuture = async(
                toServer.sink,
                () -> client.connect(LinkKind.FLOWS, _ -> client.self(), toClient.source, toServer.sink));
        CompletableFuture<Session> serverFuture =
                async(toClient.sink, () -> server.accept(nonces, () -> {}, toServer.source, toClient.sink));
        Session serverSession = get(serverFuture);
        return new SessionPair(get(clientFuture), serverSession, toServer, toClient);
    }

    static Handshake handshake(Identity self, Keyring keyring) {
        return handshake(self, keyring, false);
    }

    static Handshake handshake(Identity self, Keyring keyring, boolean requireForwardSecrecy) {
        SecureRandom random = new SecureRandom();
        return new Handshake(self, keyring, requireForwardSecrecy, random);
    }

    interface HandshakeTask {
        Session run() throws IOException;
    }

    /**
     * Runs one side of a handshake on a new thread. If the handshake fails, closes {@code out}, so that the other side
     * sees a closed connection.
     */
    static CompletableFuture<Session> async(OutputStream out, HandshakeTask task) {
        CompletableFuture<Session> result = new CompletableFuture<>();
        Thread.ofPlatform().daemon().start(() -> {
            try {
                result.complete(task.run());
            } catch (IOException | RuntimeException failure) {
                try {
                    out.close();
                } catch (IOException closeFailure) {
                    failure.addSuppressed(closeFailure);
                }
                result.completeExceptionally(failure);
            }
        });
        return result;
    }

    static Session get(CompletableFuture<Session> session) throws IOException {
        try {
            return session.get();
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof IOException cause) {
                throw cause;
            }
            throw new IllegalStateException(failure);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
