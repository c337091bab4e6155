package io.weir.cluster.link;

/**
 * A connection after its handshake.
 *
 * @param kind its traffic
 * @param peer identity of the other node
 * @param key id of the handshake's key; 0: not encrypted
 * @param forwardSecret whether it stays secret when the key becomes known
 */
record Session(
        LinkKind kind,
        Identity peer,
        long key,
        boolean forwardSecret,
        EncryptedFrameReader reader,
        EncryptedFrameWriter writer) {

    /** Whether the peer speaks a version without forward secrecy. Without encryption there is none to miss. */
    boolean lacksForwardSecrecy() {
        return key != 0 && !forwardSecret;
    }
}
