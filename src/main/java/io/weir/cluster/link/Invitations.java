// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.link;

import java.io.IOException;
import java.net.Socket;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Issues one-time tokens. A token lets a new node fetch the cluster's keys, and allows nothing else. The new node runs
 * the normal handshake with the token as its key, which gives mutual authentication and forward secrecy.
 */
public final class Invitations {

    public static final Duration LIFETIME = Duration.ofMinutes(10);

    private record Invitation(ClusterKey key, long createdAt, byte[] payload) {}

    private final Map<Long, Invitation> pending = new ConcurrentHashMap<>();

    /** Creates a one-time token. A new node uses it to fetch {@code payload}: the keyring and the configuration. */
    public String issue(byte[] payload) {
        byte[] secret = new byte[ClusterKey.BYTES];
        new SecureRandom().nextBytes(secret);
        ClusterKey key = new ClusterKey(secret);
        pending.put(key.id(), new Invitation(key, System.nanoTime(), payload));
        return HexFormat.of().formatHex(secret);
    }

    List<ClusterKey> keys() {
        pending.values().removeIf(invitation -> System.nanoTime() - invitation.createdAt() > LIFETIME.toNanos());
        return pending.values().stream().map(Invitation::key).toList();
    }

    boolean redeem(Session session) throws IOException {
        Invitation invitation = session.forwardSecret() ? pending.remove(session.keyId()) : null;
        if (invitation != null) {
            session.writer().send(EncryptedFrame.data(invitation.payload()));
        }
        return invitation != null;
    }

    /**
     * Fetches the welcome message, which contains the cluster's keys, from the node that issued the token.
     *
     * @throws IllegalStateException if the message cannot be fetched, with advice for the operator
     */
    public static byte[] fetch(PeerAddress address, String token) {
        if (!token.matches("\\p{XDigit}{64}")) {
            throw new IllegalStateException("invalid token: 'weir cluster invite' prints one of 64 hexadecimal digits");
        }
        // Derive the key before connecting, so that this slow step does not count against the handshake's timeout.
        LinkSecurity security = new LinkSecurity(Keyring.parse("the token", token), true);
        Socket socket = new Socket();
        try (socket) {
            socket.connect(address.resolve(), Dialer.HANDSHAKE_TIMEOUT_MILLIS);
            return TestHandshake.handshake(socket, address, security)
                    .reader()
                    .next(LinkKind.CONFIG.maxFrameBytes())
                    .orElseThrow(() -> new RefusedLinkException(LinkRefusal.TRUNCATED))
                    .content();
        } catch (RefusedLinkException refused) {
            throw new IllegalStateException(describe(address, refused.refusal()), refused);
        } catch (IOException e) {
            throw new IllegalStateException(
                    socket.isConnected()
                            ? describe(address, LinkRefusal.TIMED_OUT)
                            : "cannot reach " + address + " (" + Dialer.describe(e)
                                    + "): start weir there, and let its TCP port through firewalls",
                    e);
        }
    }

    private static String describe(PeerAddress address, LinkRefusal refusal) {
        return switch (refusal) {
            case NO_KEY, WRONG_KEY ->
                address + " refused the token: a token works once, for " + LIFETIME.toMinutes()
                        + " minutes, at the node that has printed it; run 'weir cluster invite' there";
            // If the other node times out first, it closes the connection, and this node sees TRUNCATED.
            case TRUNCATED, TIMED_OUT ->
                "the handshake with " + address
                        + " timed out or was interrupted: run the command again, and check the load of both hosts";
            default -> address + " " + refusal.message() + ": use the address that 'weir cluster invite' prints";
        };
    }
}
