/**
 * Encrypted connections between nodes: the keyring, the handshake with forward secrecy, frames, and limits for
 * unauthenticated callers. Uses the model, and {@code io.weir.linux} for libcrypto's AES-GCM. It does not interpret the
 * content of frames. A malformed frame or a refused caller is counted as a {@link io.weir.cluster.link.LinkRefusal} and
 * its connection is closed; no exception reaches other packages.
 */
package io.weir.cluster.link;
