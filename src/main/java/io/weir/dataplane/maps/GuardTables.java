package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.NodeAbi.OwnAddress;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;

/**
 * The maps that stop clients from reaching targets directly: {@code target_hosts} has the targets' addresses, and
 * {@code client_links} has the interfaces on which packets to these addresses are dropped.
 */
final class GuardTables {

    private final BpfMap hosts;
    private final BpfMap links;

    private final Map<Integer, IpAddress> targets = new HashMap<>();

    private final Map<IpAddress, Integer> targetCounts = new HashMap<>();

    GuardTables(BpfMap hosts, BpfMap links) {
        this.hosts = hosts;
        this.links = links;
    }

    void initialize(Map<Integer, Endpoint> existing) {
        existing.forEach(this::put);
        hosts.removeIf(
                (key, _) -> !targetCounts.containsKey(Addresses.read(key, OwnAddress.ADDRESS, OwnAddress.FAMILY)));
    }

    /** Updates the BPF map before the Java fields, so that a failed call can be retried. */
    void put(int index, Endpoint endpoint) {
        IpAddress address = endpoint.address();
        if (address.equals(targets.get(index))) {
            return;
        }
        remove(index);
        if (!targetCounts.containsKey(address)) {
            hosts.put(Addresses.ownAddress(address), BpfMap.word(1));
        }
        targetCounts.merge(address, 1, Integer::sum);
        targets.put(index, address);
    }

    void remove(int index) {
        IpAddress address = targets.get(index);
        if (address == null) {
            return;
        }
        if (targetCounts.getOrDefault(address, 0) == 1) {
            hosts.remove(Addresses.ownAddress(address));
        }
        targetCounts.computeIfPresent(address, (_, count) -> count == 1 ? null : count - 1);
        targets.remove(index);
    }

    /** Returns the indices of the client-facing interfaces. */
    Set<Integer> links() {
        return links.intKeys();
    }

    void putLinks(Set<Integer> ifindices) {
        links.replaceKeys(ifindices, BpfMap::word);
    }
}
