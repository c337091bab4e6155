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
 * Lets a new node fetch the cluster's keys. A token is a key of its own for the usual handshake, so the two ends prove it to each other and
 * have forward secrecy. It works once, and a session with it gets one frame and nothing else.
 */
public final class Invitations {

    public static final Duration LIFETIME = Duration.ofMinutes(10);

    private record Invitation(ClusterKey key, long made, byte[] welcome) {}

    private final Map<Long, Invitation> open = new ConcurrentHashMap<>();

    /** Returns the token for which a caller gets these bytes. */
    public String offer(byte[] welcome) {
        byte[] secret = new byte[ClusterKey.BYTES];
        new SecureRandom().nextBytes(secret);
        ClusterKey key = new ClusterKey(secret);
        open.put(key.id(), new Invitation(key, System.nanoTime(), welcome));
        return HexFormat.of().formatHex(secret);
    }

    List<ClusterKey> keys() {
        open.values().removeIf(invitation -> System.nanoTime() - invitation.made() > LIFETIME.toNanos());
        return open.values().stream().map(Invitation::key).toList();
    }

    /** Answers a caller who has a token. Returns whether it was still good. */
    boolean redeem(Session session) throws IOException {
        Invitation invitation = session.forwardSecret() ? open.remove(session.key()) : null;
        if (invitation != null) {
            session.writer().write(EncryptedFrame.data(invitation.welcome()));
            session.writer().flush();
        }
        return invitation != null;
    }

    /**
     * Calls a node with its token.
     *
     * @throws IllegalStateException with what to do
     */
    public static byte[] fetch(PeerAddress address, String token) {
        if (!token.matches("\\p{XDigit}{64}")) {
            throw new IllegalStateException(
                    "that is no token: 'weir cluster invite' prints one of 64 hexadecimal digits");
        }
        String again = ": a token works once, for " + LIFETIME.toMinutes()
                + " minutes, at the node that has printed it; run 'weir cluster invite' there";
        try (Socket socket = new Socket()) {
            socket.connect(address.resolve(), Dialer.HANDSHAKE_TIMEOUT_MILLIS);
            socket.setSoTimeout(Dialer.HANDSHAKE_TIMEOUT_MILLIS);
            return TestHandshake.shakeHands(socket, address, new LinkSecurity(Keyring.parse("the token", token), true))
                    .reader()
                    .next(LinkKind.CONFIG.frameBytes())
                    .orElseThrow(() -> new RefusedLinkException(LinkRefusal.NO_KEY))
                    .content();
        } catch (RefusedLinkException refused) {
            throw new IllegalStateException(address + " does not take the token" + again, refused);
        } catch (IOException failed) {
            throw new IllegalStateException(
                    "cannot reach " + address + " (" + Dialer.why(failed)
                            + "): start weir there, and let its TCP port through firewalls",
                    failed);
        }
    }
}
