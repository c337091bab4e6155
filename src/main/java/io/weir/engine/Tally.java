package io.weir.engine;

/**
 * The counters of a target since it was added to the data path.
 *
 * @param active open connections
 * @param syns TCP connections sent to the target
 * @param handshakes completed handshakes
 * @param handshakeResets handshakes answered with an RST
 * @param handshakeTimeouts handshakes that timed out
 * @param earlyResets connections that the target reset within a second of the handshake
 */
public record Tally(
        long active, long syns, long handshakes, long handshakeResets, long handshakeTimeouts, long earlyResets) {}
