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
final class Pair {

    static final Identity CALLER = identity("caller");
    static final Identity CALLED = identity("called");
    static final byte[] KEY_ONE = HexFormat.of().parseHex("01".repeat(32));
    static final Keyring ONE = keys(1);
    static final Keyring TWO = keys(2);

    final Session caller;
    final Session called;
    final Pipe toCalled;
    final Pipe toCaller;

    private Pair(Session caller, Session called, Pipe toCalled, Pipe toCaller) {
        this.caller = caller;
        this.called = called;
        this.toCalled = toCalled;
        this.toCaller = toCaller;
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

    static Pair of(Keyring callers, Keyring calleds) throws IOException {
        return of(callers, calleds, new RecentNonces());
    }

    /**
     * Runs a handshake between two nodes with the given keyrings.
     *
     * @throws RefusedLinkException if either node refuses the handshake. If both refuse, the answering node's exception
     *     is thrown
     */
    static Pair of(Keyring callers, Keyring calleds, RecentNonces nonces) throws IOException {
        return of(handshake(CALLER, callers), handshake(CALLED, calleds), nonces, new Pipe(), new Pipe());
    }

    static Pair of(Handshake caller, Handshake called, RecentNonces nonces, Pipe toCalled, Pipe toCaller)
            throws IOException {
        CompletableFuture<Session> calling =
                async(toCalled.in, () -> caller.call(LinkKind.FLOWS, _ -> caller.self(), toCaller.out, toCalled.in));
        CompletableFuture<Session> answering =
                async(toCaller.in, () -> called.answer(nonces, () -> {}, toCalled.out, toCaller.in));
        Session answered = get(answering);
        return new Pair(get(calling), answered, toCalled, toCaller);
    }

    static Handshake handshake(Identity self, Keyring keyring) {
        return handshake(self, keyring, false);
    }

    static Handshake handshake(Identity self, Keyring keyring, boolean requireForwardSecrecy) {
        SecureRandom random = new SecureRandom();
        return new Handshake(self, keyring, requireForwardSecrecy, random);
    }

    interface Work {
        Session run() throws IOException;
    }

    /**
     * Runs one side of a handshake on a new thread. If the handshake fails, closes {@code out}, so that the other side
     * sees a closed connection.
     */
    static CompletableFuture<Session> async(OutputStream out, Work work) {
        CompletableFuture<Session> done = new CompletableFuture<>();
        Thread.ofPlatform().daemon().start(() -> {
            try {
                done.complete(work.run());
            } catch (IOException | RuntimeException failed) {
                try {
                    out.close();
                } catch (IOException also) {
                    failed.addSuppressed(also);
                }
                done.completeExceptionally(failed);
            }
        });
        return done;
    }

    static Session get(CompletableFuture<Session> session) throws IOException {
        try {
            return session.get();
        } catch (ExecutionException failed) {
            if (failed.getCause() instanceof IOException cause) {
                throw cause;
            }
            throw new IllegalStateException(failed);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
