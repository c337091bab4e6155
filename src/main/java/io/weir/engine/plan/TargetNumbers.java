package io.weir.engine.plan;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.engine.facts.State;
import io.weir.engine.image.SharedMap;
import io.weir.engine.plan.Ids.PortUse;
import io.weir.engine.plan.Ids.TargetId;
import io.weir.model.Endpoint;
import java.util.BitSet;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Set;

/** Assigns each target an index in the BPF target map. Each update of the maps uses a new instance. */
final class TargetNumbers {

    /** The number of indices reserved for this node's configured targets. Peers' targets cannot use them. */
    private static final int RESERVED = 1_024;

    private final SharedMap.Edit<Endpoint, TargetId> targets;
    private final SharedMap.Edit<Integer, Endpoint> endpoints;
    private final SharedMap.Edit<Integer, PortUse> ports;
    private final NumberPool pool;
    private final BitSet inMaps = new BitSet();

    /** The indices that were allocated or freed in this update. */
    final Set<Integer> changed = new LinkedHashSet<>();

    final BitSet changedPorts = new BitSet();

    /** @param inMaps the target indices that the BPF maps still use; none of them is given to a new target */
    TargetNumbers(Ids.Targets before, Set<Integer> inMaps) {
        targets = before.ids().edit();
        endpoints = before.endpoints().edit();
        ports = before.ports().edit();
        pool = before.pool().copy();
        inMaps.forEach(this.inMaps::set);
    }

    int claim(Endpoint endpoint, int portBits) {
        TargetId before = targets.get(endpoint);
        int index = before == null ? allocate(endpoint) : before.index();
        int bits = before == null ? portBits : portBits | before.portBits();
        pool.addUses(index, 1);
        if (before == null || before.portBits() != bits || before.idleSince() != Ids.IN_USE) {
            targets.put(endpoint, new TargetId(index, bits, Ids.IN_USE));
        }
        updatePortUse(endpoint.port(), before == null ? 0 : before.portBits(), bits);
        return index;
    }

    /** Drops one reference to a target. Index 0 means "no index" and is ignored. */
    void release(int index, long now) {
        if (index != 0 && pool.addUses(index, -1) == 0 && endpoints.get(index) instanceof Endpoint endpoint) {
            targets.put(endpoint, new TargetId(index, id(endpoint).portBits(), now));
        }
    }

    /**
     * Assigns an index to a peer's target, unless the target map is nearly full. The index is not freed until the
     * target's flows have ended.
     */
    void retain(Endpoint endpoint, long now) {
        if (isKnown(endpoint) || pool.nextFree(inMaps::get) < State.TARGET_CAPACITY - RESERVED) {
            release(claim(endpoint, PortBits.TARGET_TCP), now);
        }
    }

    private int allocate(Endpoint endpoint) {
        int index = pool.nextFree(inMaps::get);
        if (index >= State.TARGET_CAPACITY) {
            throw new RefusedException(
                    Reason.NO_ROOM,
                    "no room for target " + endpoint + ": " + (State.TARGET_CAPACITY - 1)
                            + " are in use, including removed targets that still have connections");
        }
        pool.taken.set(index);
        endpoints.put(index, endpoint);
        changed.add(index);
        return index;
    }

    private void updatePortUse(int port, int before, int after) {
        if (before != after) {
            PortUse use = ports.get(port);
            ports.put(port, (use == null ? PortUse.NONE : use).plus(before, -1).plus(after, 1));
            changedPorts.set(port);
        }
    }

    boolean isKnown(Endpoint endpoint) {
        return targets.get(endpoint) != null;
    }

    TargetId id(Endpoint endpoint) {
        TargetId id = targets.get(endpoint);
        if (id == null) {
            throw new IllegalStateException("target " + endpoint + " has no index");
        }
        return id;
    }

    Set<Integer> freeIdle(Set<Integer> idle, long delayMs, long now) {
        Set<Integer> freed = new HashSet<>();
        for (int index : idle) {
            Endpoint endpoint = endpoints.get(index);
            if (endpoint != null && ReuseDelay.hasElapsed(id(endpoint).idleSince(), delayMs, now)) {
                updatePortUse(endpoint.port(), id(endpoint).portBits(), 0);
                targets.remove(endpoint);
                endpoints.remove(index);
                pool.taken.clear(index);
                changed.add(index);
                freed.add(index);
            }
        }
        return freed;
    }

    Ids.Targets build() {
        return new Ids.Targets(targets.build(), endpoints.build(), ports.build(), pool);
    }
}
