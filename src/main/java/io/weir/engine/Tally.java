package io.weir.engine;

/**
 * Counters of a target since it got its index.
 *
 * @param active open connections
 * @param syns TCP connections sent there
 * @param handshakes completed
 * @param handshakeResets answered by RST
 * @param handshakeTimeouts not completed in time
 * @param earlyResets reset by the target within a second of the handshake
 */
public record Tally(
        long active, long syns, long handshakes, long handshakeResets, long handshakeTimeouts, long earlyResets) {}
