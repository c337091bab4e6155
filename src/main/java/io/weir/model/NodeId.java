package io.weir.model;

import java.util.regex.Pattern;

/** The name of a node in its cluster: 1 to 64 characters from {@code [A-Za-z0-9._-]}. It is kept across restarts. */
public record NodeId(String name) implements Comparable<NodeId> {

    private static final Pattern NAME = Pattern.compile(Proxy.NAME_PATTERN);

    public NodeId {
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException(
                    "a node's name is 1 to 64 letters, digits, '.', '_' and '-', not '" + name + "'");
        }
    }

    @Override
    public int compareTo(NodeId other) {
        return name.compareTo(other.name);
    }

    @Override
    public String toString() {
        return name;
    }
}
