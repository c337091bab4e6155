package io.weir.cluster.link;

import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.UUID;

/**
 * Remembers the nonces of recent handshakes, so that a replayed handshake is reported as a replay and not as a wrong
 * key. Security does not rely on this class: a replay fails anyway, as session keys depend on a fresh receiver nonce.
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
