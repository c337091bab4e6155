package io.weir.bench;

import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.TestRun;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Runs BPF programs on packets that driver.bpf.c generates, and measures the time per packet. The result includes the
 * time to generate the packet.
 */
final class Driver implements AutoCloseable {

    /** The index of an empty BPF program, which is used to measure the overhead of the benchmark itself. */
    static final int EMPTY_PROGRAM = 0;

    /** The indices of the two programs that {@link #installBehindIndexRead} installs. */
    static final int FLOW_ENTRY_PROGRAM = 13;

    static final int CACHED_ENTRY_PROGRAM = 14;

    /** Must match AFTER_INDEX_READ in driver.bpf.c. */
    private static final int AFTER_INDEX_READ = 15;

    private static final int XDP_ABORTED = 0;
    private static final int XDP_TX = 3;
    private static final int XDP_REDIRECT = 4;

    /** How the generator picks the flow of each packet: always the same flow, a random flow, or the next flow. */
    enum FlowOrder {
        SAME,
        RANDOM,
        SEQUENCE
    }

    /** What a {@link Step} does with a flow's NAT source address and port. */
    enum NatSourceAction {
        IGNORE,
        /** Saves the source address and port of the forwarded packet. Does not work for IPv4/IPv6 translation. */
        RECORD,
        /** Sends the frame as a reply, to the NAT address and port that an earlier {@link #RECORD} step saved. */
        REPLY
    }

    /**
     * The number of flows generated per batch. Much larger batches would overflow the flow table's buckets. Must
     * match TOGETHER in driver.bpf.c.
     */
    static final int BATCH_FLOWS = 2048;

    /**
     * A template for one packet of each generated flow.
     *
     * @param reply an optional reply, which is injected after each request
     * @param interfaceIndex the ingress interface, in the calling thread's network namespace
     */
    record Step(Frame frame, Optional<Frame> reply, int interfaceIndex, NatSourceAction natSourceAction) {
        Step(Frame frame, int interfaceIndex) {
            this(frame, Optional.empty(), interfaceIndex, NatSourceAction.IGNORE);
        }

        Step with(NatSourceAction action) {
            return new Step(frame, reply, interfaceIndex, action);
        }
    }

    /**
     * Describes the packets to generate.
     *
     * @param steps the packets that each flow sends, in order. More than one step requires {@link FlowOrder#SEQUENCE}
     * @param flows the number of flows, which must be a power of two
     */
    record Plan(Addresses addresses, List<Step> steps, FlowOrder flowOrder, long flows) {
        Plan {
            if (steps.size() > 1 && flowOrder != FlowOrder.SEQUENCE) {
                throw new IllegalArgumentException("a flow takes several steps only when flows come in sequence");
            }
        }

        static Plan of(Addresses addresses, int interfaceIndex, long flows, Frame frame) {
            return of(addresses, new Step(frame, interfaceIndex), flows);
        }

        static Plan of(Addresses addresses, Step step, long flows) {
            return new Plan(addresses, List.of(step), flows == 1 ? FlowOrder.SAME : FlowOrder.RANDOM, flows);
        }
    }

    private final BenchObject object =
            BenchObject.load("driver", "drive", "nothing", "tell_time", "read_flow_entry", "read_cached_entry");
    private final MappedArray plans = object.map("plans").map();
    private final StructMemory plan = object.struct("plan", plans.value(0));

    private final Map<Integer, List<BpfProgram>> installed = new HashMap<>();

    /** Created by the first run, because some benchmarks only read the clock. */
    private Optional<IdleAttachment> attachment = Optional.empty();

    Driver() {
        plan.set("random", 88172645463325252L);
        object.program("nothing").putInto(object.map("programs"), EMPTY_PROGRAM);
    }

    void install(int index, BpfProgram program) {
        install(index, List.of(program));
    }

    /** Installs several copies of one program, such as {@link XdpCopies}. {@link #selectCopy} switches between them. */
    void install(int index, List<BpfProgram> copies) {
        installed.put(index, copies);
        copies.getFirst().putInto(object.map("programs"), index);
    }

    /** Activates one copy of the program at this index. Consecutive rounds get consecutive copies. */
    void selectCopy(int index, int round) {
        List<BpfProgram> copies = installed.get(index);
        copies.get(round % copies.size()).putInto(object.map("programs"), index);
    }

    /**
     * Installs two programs that read an index entry and then run {@code program}. One reads the entry of the packet's
     * flow, and the other always the same entry. The difference of their times is the memory latency of an index.
     */
    void installBehindIndexRead(BpfProgram program) {
        install(FLOW_ENTRY_PROGRAM, object.program("read_flow_entry"));
        install(CACHED_ENTRY_PROGRAM, object.program("read_cached_entry"));
        install(AFTER_INDEX_READ, program);
    }

    /** Makes {@link FlowOrder#SEQUENCE} resume at flow number {@code flow + 1}. */
    void resumeAfter(long flow) {
        plan.set("sequence", flow);
    }

    /** The number of the last flow that {@link FlowOrder#SEQUENCE} has picked. */
    long sequence() {
        return plan.get("sequence");
    }

    /** The data path's clock, in jiffies. */
    long jiffies() {
        TestRun.packet(new byte[Frame.BYTES]).run(object.program("tell_time"));
        return plan.get("jiffies");
    }

    /**
     * Runs packets through a BPF program, and returns the nanoseconds per packet.
     *
     * @param action the XDP action that the program must return, to ensure that the intended code path is measured
     */
    double run(Plan traffic, int program, int packets, int action) {
        if (attachment.isEmpty()) {
            attachment = Optional.of(new IdleAttachment(object.program("drive")));
        }
        plan.set("mask", traffic.flows() - 1);
        plan.set("pick", traffic.flowOrder().ordinal());
        plan.set("client", traffic.addresses().clientWord());
        plan.set("program", program);
        if (traffic.steps().size() == 1) {
            return runStep(traffic.steps().getFirst(), packets, action);
        }
        int rounds = Math.max(1, packets / (BATCH_FLOWS * traffic.steps().size()));
        double nanos = 0;
        for (int round = 0; round < rounds; round++) {
            long first = plan.get("sequence");
            for (Step step : traffic.steps()) {
                plan.set("sequence", first);
                // Send one extra packet when recording NAT source addresses, or the last flow's address would be
                // missing. driver.bpf.c saves each packet's address only when it starts on the next packet.
                nanos += runStep(
                        step, step.natSourceAction() == NatSourceAction.RECORD ? BATCH_FLOWS + 1 : BATCH_FLOWS, action);
            }
        }
        return nanos / (rounds * traffic.steps().size());
    }

    private double runStep(Step step, int packets, int action) {
        plan.put("frame", step.frame().bytes());
        plan.set("address_at", step.frame().addressOffset());
        plan.set("port_at", step.frame().portOffset());
        plan.set("flow", 0);
        plan.set("sources", step.natSourceAction().ordinal());
        step.reply().ifPresent(reply -> plan.put("answer", reply.bytes()));
        plan.set("answer_address_at", step.reply().map(Frame::addressOffset).orElse(0));
        plan.set("answer_port_at", step.reply().map(Frame::portOffset).orElse(0));
        TestRun.Result result = TestRun.xdp(new byte[Frame.BYTES], step.interfaceIndex())
                .repeat(packets)
                .run(object.program("drive"));
        if (result.action() == XDP_ABORTED || plan.get("failed") != 0) {
            throw new IllegalStateException("packets did not reach the program");
        }
        if (plan.get("program") != EMPTY_PROGRAM && !isExpectedAction(result.action(), action)) {
            throw new IllegalStateException(
                    "program " + plan.get("program") + " returned " + result.action() + " instead of " + action);
        }
        return result.nanos();
    }

    /** XDP_TX counts as XDP_REDIRECT, because both forward the packet. */
    private static boolean isExpectedAction(int action, int expected) {
        // A program forwards with XDP_TX if the packet leaves through the interface on which it arrived. That is the
        // case for some of the replies that the benchmark injects.
        return action == expected || (expected == XDP_REDIRECT && action == XDP_TX);
    }

    @Override
    public void close() {
        attachment.ifPresent(IdleAttachment::close);
        plans.close();
        object.close();
    }
}
