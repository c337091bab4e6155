package io.weir.model;

/**
 * The limit of this process's heap, and the limits that follow from it. The launcher lets the heap grow to half of the
 * memory of the host or the cgroup, so what is legal on a large host must be refused in time on a small one.
 */
public final class Heap {

    /** In bytes. */
    public static final long LIMIT = Runtime.getRuntime().maxMemory();

    /**
     * The most values of one EDN or JSON document; keys and brackets count. A million is twice what ten thousand proxies
     * with one route each need. A value takes up to 90 bytes, so a wrong document takes less than a quarter of the heap.
     */
    public static final int MAX_VALUES = (int) Math.min(1_000_000, LIMIT / 384);

    /** The limit and how to raise it, for the end of a message. */
    public static final String ADVICE = "the heap is limited to " + (LIMIT >> 20)
            + " MiB: give the host or the service more memory, or set -Xmx in JAVA_TOOL_OPTIONS";

    /** The message for a document with more than {@link #MAX_VALUES}. */
    public static final String TOO_MANY_VALUES =
            "more than " + MAX_VALUES + " values" + (MAX_VALUES < 1_000_000 ? "; " + ADVICE : "");

    private Heap() {}
}
