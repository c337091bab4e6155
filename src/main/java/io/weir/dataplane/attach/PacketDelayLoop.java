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
import java.lang.foreign.MemorySegment;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Delays packets by sending them repeatedly through a rate-limited veth pair, because a BPF program cannot queue
 * packets. The pair outlives the process, and {@code weir detach} removes it.
 */
public final class PacketDelayLoop {

    private static final Logger LOG = LoggerFactory.getLogger(PacketDelayLoop.class);

    public enum Use {
        /**
         * A queue for packets that cannot be forwarded yet, such as a fragment that arrives before its datagram's first
         * fragment. Packets are retried 20,000 times per second, a trade-off between delay and CPU load (about 2 µs per
         * retry). See {@code bpf/output/fragment_queue.h}.
         */
        FRAGMENTS(
                DelayInterfaces.FRAGMENTS,
                20_000,
                BpfObjects.WAIT,
                "datagrams whose fragments arrive out of order are lost, and large first requests after a PROXY header are delayed"),
        /**
         * Uses a looping packet as a clock, to check for SNI timeouts 20 times a second. See {@code bpf/sni/tick.h}.
         */
        TICK(
                DelayInterfaces.TICK,
                20,
                BpfObjects.TICK,
                "clients that send no data get no target from a proxy with SNI routes");

        private final DelayInterfaces interfaces;
        private final int roundsPerSecond;
        private final String program;
        private final String consequenceOfFailure;

        Use(DelayInterfaces interfaces, int roundsPerSecond, String program, String consequenceOfFailure) {
            this.interfaces = interfaces;
            this.roundsPerSecond = roundsPerSecond;
            this.program = program;
            this.consequenceOfFailure = consequenceOfFailure;
        }
    }

    private final Use use;
    private final HostRecord record;
    private final BpfObjects objects;

    /** The ifindex of the veth pair's sending end, or 0 if the pair does not exist. */
    private int txIfindex;

    public PacketDelayLoop(Use use, HostRecord record, BpfObjects objects) {
        this.use = use;
        this.record = record;
        this.objects = objects;
    }

    public void repair() {
        if (txIfindex != 0 && NetworkInterfaces.name(txIfindex).isEmpty()) {
            open();
        }
    }

    public void open() {
        try {
            RateLimitedVeth pair = use.interfaces.open(record, use.roundsPerSecond);
            TcFilter.createClsact(pair.rxIfindex());
            TcHook.filter(pair.rxIfindex(), TcDirection.INGRESS).attach(objects.program(use.program));
            publish(pair.txIfindex());
        } catch (KernelException refused) {
            publish(0);
            String details = KernelErrors.translate(refused).getMessage();
            LOG.warn("{}: {}", use.consequenceOfFailure, details);
        }
    }

    /** Tells the BPF programs which interface delays packets; 0 means none. */
    private void publish(int interfaceIndex) {
        txIfindex = interfaceIndex;
        if (use == Use.TICK) {
            DelayedBinding.writeTickInterface(objects, interfaceIndex);
            return;
        }
        MemorySegment queue = NodeAbi.WaitingLine.LAYOUT.allocate();
        NodeAbi.WaitingLine.INTERFACE.set(queue, interfaceIndex);
        objects.map(MapShape.WAITING_LINES).put(0, queue);
    }
}
