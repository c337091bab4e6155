package io.weir.cluster.facts;

/** A host's clocks in milliseconds: {@code now} is monotonic, and {@code wall} is Unix time, which may jump. */
public record ClockReading(long now, long wall) {}
