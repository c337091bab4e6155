// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.attach.PacketDelayLoop;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.PinDirectory;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.DelayedBinding;
import java.util.Optional;

/** The BPF programs and maps for SNI routes. They are large, so they are loaded only when a route needs them. */
final class SniRouting {

    private final BpfObjects objects;
    private final PinDirectory pins;
    private final PacketDelayLoop tickLoop;
    private boolean isStarted;
    private volatile Optional<String> refusal = Optional.empty();

    /** Resumes SNI routing if it was in use before a restart. */
    SniRouting(BpfObjects objects, HostRecord record) {
        this.objects = objects;
        this.pins = record.pins();
        this.tickLoop = new PacketDelayLoop(PacketDelayLoop.Use.TICK, record, objects);
        if (objects.maps().containsKey(MapShape.HELLOS)) {
            start();
        }
    }

    /** Starts SNI routing, unless it is already running. Call this before writing an SNI route. */
    void start() {
        if (isStarted) {
            return;
        }
        objects.preload(BpfObjects.TICK);
        refusal = DelayedBinding.start(objects);
        pins.sets().add(objects.maps());
        tickLoop.open();
        isStarted = true;
    }

    Optional<String> refusal() {
        return refusal;
    }

    void networkChanged() {
        tickLoop.repair();
    }
}
