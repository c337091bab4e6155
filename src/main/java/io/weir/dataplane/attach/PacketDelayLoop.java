package io.weir.dataplane.attach;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.NodeAbi;
import io.weir.dataplane.host.DelayInterfaces;
import io.weir.dataplane.host.HostRecord;
import io.weir.dataplane.host.KernelErrors;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.dataplane.maps.DelayedBinding;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.TcFilter;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RateLimitedVeth;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A slow pair of interfaces through which packets go round, because a program can keep none. It belongs to the data path: it stays
 * when the process ends, and {@code weir detach} removes it.
 */
public final class PacketDelayLoop {

    private static final Logger LOG = LoggerFactory.getLogger(PacketDelayLoop.class);

    /** What goes round. */
    public enum Use {
        /**
         * Fragments that wait for the first one, and segments that wait for a PROXY header, see {@code
         * bpf/output/fragment_queue.h}. More rounds would release them sooner, but each costs about 2 µs of CPU time.
         */
        FRAGMENTS(
                DelayInterfaces.FRAGMENTS,
                20_000,
                BpfObjects.WAIT,
                "datagrams whose fragments arrive out of order are lost, and large first requests after a PROXY header are delayed"),
        /** The tick of {@code bpf/sni/tick.h}. */
        TICK(
                DelayInterfaces.TICK,
                20,
                BpfObjects.TICK,
                "clients that say nothing get no target from a proxy with SNI routes");

        private final DelayInterfaces interfaces;
        private final int roundsPerSecond;
        private final String program;
        private final String without;

        Use(DelayInterfaces interfaces, int roundsPerSecond, String program, String without) {
            this.interfaces = interfaces;
            this.roundsPerSecond = roundsPerSecond;
            this.program = program;
            this.without = without;
        }
    }

    private final Use use;
    private final HostRecord record;
    private final BpfObjects objects;

    /** The interface by which packets begin to wait; 0 if there is none. */
    private int first;

    /** @param objects the loaded data path */
    public PacketDelayLoop(Use use, HostRecord record, BpfObjects objects) {
        this.use = use;
        this.record = record;
        this.objects = objects;
    }

    /** Makes the interfaces again if somebody has removed them. */
    public void repair() {
        if (first != 0 && NetworkInterfaces.name(first).isEmpty()) {
            open();
        }
    }

    /** Creates the interfaces, or takes over those of an earlier process. */
    public void open() {
        try {
            RateLimitedVeth pair = use.interfaces.open(record, use.roundsPerSecond);
            TcFilter.createClsact(pair.second());
            TcHook.filter(pair.second(), TcDirection.INGRESS).attach(objects.program(use.program));
            announce(pair.first());
        } catch (KernelException refused) {
            announce(0);
            LOG.warn("{}: {}", use.without, KernelErrors.translate(refused).getMessage());
        }
    }

    /** Tells the data path of the interface. For fragments, also sets the number of those that wait to 0. */
    private void announce(int interfaceIndex) {
        first = interfaceIndex;
        if (use == Use.TICK) {
            DelayedBinding.tickBy(objects, interfaceIndex);
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment line = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            NodeAbi.WaitingLine.INTERFACE.set(line, interfaceIndex);
            objects.map(MapShape.WAITING_LINES).update(arena.allocate(4, 4), line);
        }
    }
}
