package io.weir.cluster.link;

import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.UUID;

/**
 * Remembers the nonces of recent handshakes, so that a replayed handshake is not misreported as a wrong key. A replay
 * fails even without this class, because the session keys also depend on a fresh nonce of the accepting node.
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
