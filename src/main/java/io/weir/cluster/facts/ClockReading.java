package io.weir.cluster.facts;

/** A host's monotonic clock ({@code now}) and its Unix time ({@code wall}), which may jump. Both are in ms. */
public record ClockReading(long now, long wall) {}
