package io.weir.cluster.facts;

/**
 * The two clocks of a host, read at the same time.
 *
 * @param now the monotonic clock, in milliseconds
 * @param wall the wall clock, in milliseconds since 1970; it may jump
 */
public record ClockReading(long now, long wall) {}
