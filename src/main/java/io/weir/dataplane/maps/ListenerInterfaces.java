// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.dataplane.abi.NodeAbi;
import io.weir.engine.image.Image;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Tracks the interfaces that have a listener without an address. The data path searches those interfaces for the
 * listener of a replicated flow.
 */
final class ListenerInterfaces {

    private static final Logger LOG = LoggerFactory.getLogger(ListenerInterfaces.class);

    private final Map<Integer, Set<Image.ServiceKey>> listenersByInterface = new TreeMap<>();
    private final Consumer<List<Integer>> onChange;
    private boolean replicates;
    private boolean wasOverLimit;

    /** @param onChange receives the sorted interface indices */
    ListenerInterfaces(Consumer<List<Integer>> onChange) {
        this.onChange = onChange;
    }

    /** Starts with the listeners that an earlier process has left in the maps. */
    void initialize(Collection<Image.ServiceKey> listeners) {
        listenersByInterface.clear();
        listeners.forEach(this::add);
        publish();
    }

    void add(Image.ServiceKey listener) {
        if (listener.address().isPresent()) {
            return;
        }
        Set<Image.ServiceKey> listeners =
                listenersByInterface.computeIfAbsent(listener.interfaceIndex(), _ -> new HashSet<>());
        if (listeners.add(listener) && listeners.size() == 1) {
            publish();
        }
    }

    void remove(Image.ServiceKey listener) {
        Set<Image.ServiceKey> listeners = listenersByInterface.get(listener.interfaceIndex());
        if (listeners != null && listeners.remove(listener) && listeners.isEmpty()) {
            listenersByInterface.remove(listener.interfaceIndex());
            publish();
        }
    }

    /** Sets whether this node replicates flows. Otherwise the limit on interfaces does not matter. */
    void setReplicates(boolean value) {
        replicates = value;
        warnIfOverLimit();
    }

    private void publish() {
        onChange.accept(List.copyOf(listenersByInterface.keySet()));
        warnIfOverLimit();
    }

    private void warnIfOverLimit() {
        boolean isOverLimit = replicates && listenersByInterface.size() > NodeAbi.LISTENER_INTERFACES;
        if (isOverLimit && !wasOverLimit) {
            LOG.warn(
                    "more than {} interfaces have a listener without a fixed :address. On the interfaces with the highest"
                            + " indices, a failover can break connections and leave PROXY headers unprotected. Set"
                            + " :address in some of these listeners",
                    NodeAbi.LISTENER_INTERFACES);
        }
        wasOverLimit = isOverLimit;
    }
}
