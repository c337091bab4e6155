// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import io.weir.engine.image.Image;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Tracks the interfaces that have a listener without an address. The data path searches those interfaces for the
 * listener of a replicated flow.
 */
final class ListenerInterfaces {

    private final Map<Integer, Set<Image.ServiceKey>> listenersByInterface = new TreeMap<>();
    private final Consumer<List<Integer>> onChange;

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

    private void publish() {
        onChange.accept(List.copyOf(listenersByInterface.keySet()));
    }
}
