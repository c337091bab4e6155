package io.weir.cluster.facts;

/** A host's clocks: {@code nowMs} is monotonic, and {@code wallMs} is Unix time, which may jump. */
public record ClockReading(long nowMs, long wallMs) {}
