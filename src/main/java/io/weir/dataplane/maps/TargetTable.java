package io.weir.dataplane.maps;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.TargetAbi.Target;
import io.weir.dataplane.abi.TargetAbi.TargetKey;
import io.weir.engine.DataplaneException;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.lang.foreign.MemorySegment;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** The maps {@code targets} (endpoint by index) and {@code target_indices} (index by endpoint). */
public final class TargetTable {

    private final BpfMap targets;
    private final BpfMap indices;
    private final BpfMap counters;

    TargetTable(BpfMaps maps) {
        this.targets = maps.map(MapShape.TARGETS);
        this.indices = maps.map(MapShape.TARGET_INDICES);
        this.counters = maps.map(MapShape.TARGET_COUNTERS);
    }

    void put(int index, Endpoint endpoint) {

        MemorySegment value = Target.LAYOUT.allocate();
        Addresses.write(value, Target.ADDRESS, Target.FAMILY, endpoint.address());
        Target.PORT.set(value, endpoint.port());
        Target.INTERFACE.set(value, zone(endpoint));

        if (Target.FAMILY.get(targets.get(index)) == 0) {
            // Reset the counters, because a removed target may have used this index before.
            counters.put(index, MemorySegment.ofArray(new byte[counters.valueSize()]));
        }
        targets.put(index, value);
        indices.put(key(endpoint), BpfMap.word(index));
    }

    void remove(int index, Endpoint endpoint) {
        MemorySegment key = key(endpoint);
        if (indices.get(key).get(JAVA_INT, 0) == index) {
            indices.remove(key);
        }
        targets.put(index, Target.LAYOUT.allocate());
    }

    /**
     * Stores a target's source NAT address and subnet size.
     *
     * @param source the index of the source address in the {@link SourceTable}
     * @param networkBits the prefix length of the subnet that this host shares with the target; 0 if there is none
     */
    public void putRoute(int index, int source, int networkBits) {
        MemorySegment value = targets.get(index);
        if (Target.SOURCE.get(value) != source || Target.NETWORK_BITS.get(value) != networkBits) {
            Target.SOURCE.set(value, source);
            Target.NETWORK_BITS.set(value, networkBits);
            targets.put(index, value);
        }
    }

    Set<Integer> sourceNumbers() {
        Set<Integer> numbers = new HashSet<>();
        targets.forEach((_, value) -> numbers.add(Target.SOURCE.getInt(value)));
        return numbers;
    }

    public Optional<Endpoint> find(int index) {
        return endpoint(targets.get(index));
    }

    public Map<Integer, Endpoint> read() {
        Map<Integer, Endpoint> found = new HashMap<>();
        targets.forEach((key, value) ->
                endpoint(value).ifPresent(endpoint -> found.put(key.get(JAVA_INT, 0), endpoint)));
        return found;
    }

    private static Optional<Endpoint> endpoint(MemorySegment value) {
        if (Target.FAMILY.get(value) == 0) {
            return Optional.empty();
        }
        IpAddress address = Addresses.read(value, Target.ADDRESS, Target.FAMILY);
        int index = Target.INTERFACE.getInt(value);
        Optional<String> zone =
                index == 0 ? Optional.empty() : NetworkInterfaces.name(index).or(() -> Optional.of("if" + index));
        return Optional.of(new Endpoint(address, zone, Target.PORT.getInt(value)));
    }

    private static int zone(Endpoint endpoint) {
        return endpoint.zone()
                .map(name -> NetworkInterfaces.index(name)
                        .orElseThrow(() -> new DataplaneException(
                                "target " + endpoint + " is on an interface that does not exist", 0)))
                .orElse(0);
    }

    private static MemorySegment key(Endpoint endpoint) {
        MemorySegment key = TargetKey.LAYOUT.allocate();
        Addresses.write(key, TargetKey.ADDRESS, TargetKey.FAMILY, endpoint.address());
        TargetKey.PORT.set(key, endpoint.port());
        return key;
    }
}
