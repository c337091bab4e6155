package io.weir.cluster.link;

import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Proxy;
import java.net.Socket;
import java.security.SecureRandom;
import java.time.Duration;
import java.util.UUID;

/**
 * Tests whether a node is reachable, by performing the cluster handshake without joining. The handshake is always
 * completed, because a node with protocol version 1 counts an aborted handshake as an error.
 */
public final class TestHandshake {

    private static final NodeId PROBE_ID = new NodeId("weir-doctor");

    private TestHandshake() {}

    public sealed interface Result {}

    /** The handshake succeeded. {@code hasFirstKey} is false if it had to fall back to a later key in our keyring. */
    public record Success(Identity node, boolean hasFirstKey) implements Result {}

    public record Refused(LinkRefusal refusal, String reason) implements Result {}

    public record Unreachable(String reason) implements Result {}

    /** @param bind the source address; if unspecified, the routing table chooses one */
    public static Result probe(PeerAddress address, IpAddress bind, LinkSecurity security) {
        InetSocketAddress remote = address.resolve();
        if (remote.isUnresolved()) {
            return new Unreachable("its name has no address");
        }
        try (Socket socket = new Socket(Proxy.NO_PROXY)) {
            Dialer.connect(socket, bind, remote);
            Session session = handshake(socket, address, security);
            Keyring keyring = security.keyring();
            return new Success(
                    session.peer(),
                    keyring.isEmpty() || keyring.keys().getFirst().id() == session.keyId());
        } catch (RefusedLinkException refused) {
            LinkRefusal refusal = refused.refusal();
            String advice =
                    refusal.advice().isEmpty() ? "see what listens on that port, and read its log" : refusal.advice();
            return new Refused(refusal, refusal.message() + ": " + advice);
        } catch (IOException e) {
            return new Unreachable(Dialer.describe(e));
        }
    }

    static Session handshake(Socket socket, PeerAddress address, LinkSecurity security) throws IOException {
        socket.setSoTimeout(Dialer.HANDSHAKE_TIMEOUT_MILLIS);
        // This is only a test, so the remote node should not connect back. Advertise the remote node's address as ours,
        // because a node never dials itself.
        Identity self = new Identity(PROBE_ID, UUID.randomUUID(), address, Duration.ZERO);
        Handshake.IdentityProvider provider =
                node -> new Identity(PROBE_ID, self.bootId(), node.address(), self.uptime());
        var in = new BufferedInputStream(socket.getInputStream());
        var out = new BufferedOutputStream(socket.getOutputStream());
        return new Handshake(self, security.keyring(), security.requireForwardSecrecy(), new SecureRandom())
                .connect(LinkKind.CONTROL, provider, in, out);
    }
}
