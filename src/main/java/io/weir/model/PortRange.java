package io.weir.model;

import java.util.ArrayList;
import java.util.List;

/** An inclusive range of TCP or UDP ports, within 1 to 65535. */
public record PortRange(int first, int last) implements Comparable<PortRange> {

    public static final int MAX_PORT = 65_535;

    public PortRange {
        if (first < 1 || last > MAX_PORT) {
            throw new IllegalArgumentException("ports are 1-" + MAX_PORT + ", not " + text(first, last));
        }
        if (last < first) {
            throw new IllegalArgumentException(
                    text(first, last) + " ends before it begins; write " + text(last, first));
        }
    }

    public static PortRange of(int port) {
        return new PortRange(port, port);
    }

    /** Parses the format of {@link #toString}: {@code 80} or {@code 10000-10100}. */
    public static PortRange parse(String text) {
        String[] bounds = text.strip().split("\\s*-\\s*", 3);
        if (bounds.length > 2 || !bounds[0].matches("[0-9]{1,9}") || !bounds[bounds.length - 1].matches("[0-9]{1,9}")) {
            throw new IllegalArgumentException("'" + text + "' is not a port range; write \"10000-10100\"");
        }
        return new PortRange(Integer.parseInt(bounds[0]), Integer.parseInt(bounds[bounds.length - 1]));
    }

    public boolean isOnePort() {
        return first == last;
    }

    public boolean contains(int port) {
        return first <= port && port <= last;
    }

    public boolean overlaps(PortRange other) {
        return first <= other.last && other.first <= last;
    }

    /**
     * Splits the range into as few blocks as possible. A block's size is a power of two, and its first port is a
     * multiple of that size. For example, 6-11 becomes 6-7 and 8-11. No range needs more than 30 blocks.
     */
    public List<PortRange> blocks() {
        List<PortRange> blocks = new ArrayList<>();
        for (int next = first; next <= last; ) {
            int length = Integer.lowestOneBit(next);
            while (next + length - 1 > last) {
                length /= 2;
            }
            blocks.add(new PortRange(next, next + length - 1));
            next += length;
        }
        return blocks;
    }

    @Override
    public int compareTo(PortRange other) {
        return first != other.first ? Integer.compare(first, other.first) : Integer.compare(last, other.last);
    }

    private static String text(int first, int last) {
        return first == last ? "" + first : first + "-" + last;
    }

    @Override
    public String toString() {
        return text(first, last);
    }
}
