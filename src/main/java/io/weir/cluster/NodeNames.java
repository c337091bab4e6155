package io.weir.cluster;

import io.weir.cluster.link.Identity;
import io.weir.model.NodeId;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * The display names of nodes. A node with a generated id is shown by its host name, which it sends in each handshake.
 * Other nodes are shown by their id: either an operator chose it, or their version sends no host name.
 */
public final class NodeNames {

    private static final Path HOST_NAME = Path.of("/proc/sys/kernel/hostname");

    /** The number of host names to remember, far more than the current and former members that are listed. */
    private static final int REMEMBERED = 1024;

    private final SequencedMap<NodeId, String> hosts = new LinkedHashMap<>();

    /** The name of this host, as {@code hostname} prints it. */
    public static Optional<String> ofThisHost() {
        try {
            return Optional.of(Files.readString(HOST_NAME).strip());
        } catch (IOException unknown) {
            return Optional.empty();
        }
    }

    synchronized void met(Identity node) {
        hosts.remove(node.node());
        node.hostName().ifPresent(name -> hosts.put(node.node(), name));
        if (hosts.size() > REMEMBERED) {
            hosts.pollFirstEntry();
        }
    }

    /** A node's display name, followed by its id if another listed node has the same name. */
    synchronized String of(NodeId node, Collection<NodeId> listed) {
        String name = hosts.get(node);
        if (name == null) {
            return node.name();
        }
        boolean isShared = listed.stream()
                .anyMatch(
                        other -> !other.equals(node) && name.equalsIgnoreCase(hosts.getOrDefault(other, other.name())));
        return isShared ? name + " (" + node + ")" : name;
    }
}
