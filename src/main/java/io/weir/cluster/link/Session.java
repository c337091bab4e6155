package io.weir.cluster.link;

/**
 * A connection to another cluster node, after its handshake has completed.
 *
 * @param keyId the id of the cluster key that the handshake used, or 0 without encryption
 * @param forwardSecret whether the traffic stays secret even if the cluster's key is revealed later
 */
record Session(
        LinkKind kind,
        Identity peer,
        long keyId,
        boolean forwardSecret,
        EncryptedFrameReader reader,
        EncryptedFrameWriter writer) {

    boolean lacksForwardSecrecy() {
        return keyId != 0 && !forwardSecret;
    }
}
