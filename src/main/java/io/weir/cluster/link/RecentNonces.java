package io.weir.cluster.link;

import java.nio.ByteBuffer;
import java.util.LinkedHashSet;
import java.util.SequencedSet;
import java.util.UUID;

/**
 * Remembers the nonces of recent handshakes, so that a replay is reported as a replay and not as a wrong key. This is
 * only for diagnosis. A replay fails anyway, because the receiver mixes a fresh nonce into the session keys.
 */
final class RecentNonces {

    private static final int CAPACITY = 4096;

    private final SequencedSet<UUID> nonces = new LinkedHashSet<>();

    synchronized boolean isNew(byte[] nonce) {
        ByteBuffer bytes = ByteBuffer.wrap(nonce);
        boolean isNew = nonces.add(new UUID(bytes.getLong(), bytes.getLong()));
        if (nonces.size() > CAPACITY) {
            nonces.removeFirst();
        }
        return isNew;
    }
}
