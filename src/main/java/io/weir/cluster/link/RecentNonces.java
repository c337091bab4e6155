package io.weir.cluster.link;

import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.UUID;

/**
 * The nonces of recent callers, so that a replayed handshake is reported as a replay and not as a wrong key. Security
 * does not depend on this, because each session also uses a nonce of the called node.
 */
final class RecentNonces {

    private static final int REMEMBERED = 4096;

    private final SequencedSet<UUID> last = new LinkedHashSet<>();

    synchronized boolean isNew(byte[] nonce) {
        ByteBuffer bytes = ByteBuffer.wrap(nonce);
        boolean isNew = last.add(new UUID(bytes.getLong(), bytes.getLong()));
        if (last.size() > REMEMBERED) {
            last.removeFirst();
        }
        return isNew;
    }
}
