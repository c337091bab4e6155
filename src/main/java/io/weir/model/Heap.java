package io.weir.model;

/**
 * Input limits that depend on this process's maximum heap size. The launcher sets the heap to half of the memory of the
 * host or cgroup, so the limits are lower on a small host.
 */
public final class Heap {

    public static final long LIMIT = Runtime.getRuntime().maxMemory();

    /** At up to 90 bytes per value, a parsed document of this size fits in a quarter of the heap. */
    private static final long VALUES_THAT_FIT = LIMIT / 384;

    /** The maximum number of values in an EDN or JSON document. */
    public static final int MAX_VALUES = (int) Math.min(1_000_000, VALUES_THAT_FIT);

    public static final String ADVICE = "the heap is limited to " + (LIMIT >> 20)
            + " MiB: give the host or the service more memory, or set -Xmx in JAVA_TOOL_OPTIONS";

    public static final String TOO_MANY_VALUES =
            "more than " + MAX_VALUES + " values" + (MAX_VALUES == VALUES_THAT_FIT ? "; " + ADVICE : "");

    private Heap() {}
}
