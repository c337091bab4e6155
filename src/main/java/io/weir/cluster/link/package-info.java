/**
 * Encrypted connections between nodes: the keyring, the handshake with forward secrecy, framing, and limits for
 * unauthenticated connections. This package does not interpret the content of frames. If a frame is malformed or a peer
 * is refused, the connection is closed and a {@link io.weir.cluster.link.LinkRefusal} is counted; no exception reaches
 * other packages. The package depends on the model, and on {@code io.weir.linux} for libcrypto's AES-GCM.
 */
package io.weir.cluster.link;
