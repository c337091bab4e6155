package io.weir.cluster;

import io.weir.cluster.link.Identity;
import io.weir.linux.KernelFile;
import io.weir.model.NodeId;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.Optional;
import java.util.SequencedMap;

/**
 * Provides the display names of nodes. A node is shown by its configured id, or else by its host name. Older Weir
 * versions send no host name, so the last resort is the node's automatically generated id.
 */
public final class NodeNames {

    private static final int MAX_HOST_NAMES = 1024;

    private final SequencedMap<NodeId, String> hostNames = new LinkedHashMap<>();

    /** Reads /proc, because InetAddress.getLocalHost() would query DNS. */
    public static Optional<String> ofThisHost() {
        return KernelFile.lines("/proc/sys/kernel/hostname").stream()
                .findFirst()
                .map(String::strip);
    }

    synchronized void remember(Identity node) {
        hostNames.remove(node.node());
        node.hostName().ifPresent(name -> hostNames.put(node.node(), name));
        if (hostNames.size() > MAX_HOST_NAMES) {
            hostNames.pollFirstEntry();
        }
    }

    synchronized String of(NodeId node, Collection<NodeId> members) {
        String name = hostNames.get(node);
        if (name == null) {
            return node.name();
        }
        boolean isAmbiguous = members.stream()
                .anyMatch(other ->
                        !other.equals(node) && name.equalsIgnoreCase(hostNames.getOrDefault(other, other.name())));
        return isAmbiguous ? name + " (" + node + ")" : name;
    }
}
