/**
 * Encrypted connections between nodes: keyring, handshake with forward secrecy, frames, and limits for unknown callers.
 * Uses the model, and libbpf for libcrypto's AES-GCM; the meaning of the frames is defined by their senders. A malformed frame or a refused caller is
 * counted under a {@link io.weir.cluster.link.LinkRefusal} and its connection is closed; no exception reaches other
 * parts.
 */
package io.weir.cluster.link;
