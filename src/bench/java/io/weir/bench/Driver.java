package io.weir.bench;

import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.TestRun;
import java.util.List;
import java.util.Optional;

/**
 * Runs BPF programs on generated packets (driver.bpf.c) and measures the time for one packet. The result includes the driver's
 * own time.
 */
final class Driver implements AutoCloseable {

    /** A program that returns at once, to measure the driver's own time. */
    static final int NOTHING = 0;

    private static final int XDP_ABORTED = 0;
    private static final int XDP_TX = 3;
    private static final int XDP_REDIRECT = 4;

    /** The order of flows in the packets. */
    enum Pick {
        SAME,
        RANDOM,
        SEQUENCE
    }

    /**
     * The number of flows that complete a step before the next step starts. It should be high, because each step is a
     * separate run on one interface with a fixed cost of milliseconds. It must be low enough that flow table buckets
     * rarely overflow.
     */
    private static final int TOGETHER = 2048;

    /**
     * @param answer a reply that follows each frame of the same flow
     * @param interfaceIndex the interface on which the packets arrive, in the calling thread's namespace
     */
    record Step(Frame frame, Optional<Frame> answer, int interfaceIndex) {
        Step(Frame frame, int interfaceIndex) {
            this(frame, Optional.empty(), interfaceIndex);
        }
    }

    /**
     * @param steps the packets of each flow, one after the other; more than one only with {@link Pick#SEQUENCE}
     * @param flows the number of flows, a power of two
     */
    record Plan(Addresses net, List<Step> steps, Pick pick, long flows) {
        Plan {
            if (steps.size() > 1 && pick != Pick.SEQUENCE) {
                throw new IllegalArgumentException("a flow takes several steps only when flows come in sequence");
            }
        }

        static Plan of(Addresses net, int interfaceIndex, long flows, Frame frame) {
            return of(net, new Step(frame, interfaceIndex), flows);
        }

        static Plan of(Addresses net, Step step, long flows) {
            return new Plan(net, List.of(step), flows == 1 ? Pick.SAME : Pick.RANDOM, flows);
        }
    }

    private final BenchObject object = BenchObject.load("driver", "drive", "nothing", "tell_time");
    private final MappedArray plans = object.map("plans").map();
    private final StructMemory plan = object.struct("plan", plans.value(0));

    Driver() {
        plan.set("random", 88172645463325252L);
        object.program("nothing").putInto(object.map("programs"), NOTHING);
    }

    void install(int index, BpfProgram program) {
        program.putInto(object.map("programs"), index);
    }

    /** Continues a sequence after this flow. */
    void goOnFrom(long flow) {
        plan.set("sequence", flow);
    }

    /** The data path's clock, in jiffies. */
    long jiffies() {
        TestRun.packet(new byte[Frame.BYTES]).on(object.program("tell_time"));
        return plan.get("jiffies");
    }

    /**
     * Runs packets through a program and returns the nanoseconds per packet.
     *
     * @param action the expected return value; any other means that the wrong path was measured
     */
    double run(Plan wanted, int program, int packets, int action) {
        plan.set("mask", wanted.flows() - 1);
        plan.set("pick", wanted.pick().ordinal());
        plan.set("client", wanted.net().clientWord());
        plan.set("program", program);
        if (wanted.steps().size() == 1) {
            return take(wanted.steps().getFirst(), packets, action);
        }
        int rounds = Math.max(1, packets / (TOGETHER * wanted.steps().size()));
        double nanos = 0;
        for (int round = 0; round < rounds; round++) {
            long first = plan.get("sequence");
            for (Step step : wanted.steps()) {
                plan.set("sequence", first);
                nanos += take(step, TOGETHER, action);
            }
        }
        return nanos / (rounds * wanted.steps().size());
    }

    private double take(Step step, int packets, int action) {
        plan.put("frame", step.frame().bytes());
        plan.set("address_at", step.frame().addressAt());
        plan.set("port_at", step.frame().portAt());
        plan.set("flow", 0);
        step.answer().ifPresent(answer -> plan.put("answer", answer.bytes()));
        plan.set("answer_address_at", step.answer().map(Frame::addressAt).orElse(0));
        plan.set("answer_port_at", step.answer().map(Frame::portAt).orElse(0));
        TestRun.Result result = TestRun.xdp(new byte[Frame.BYTES], step.interfaceIndex())
                .repeat(packets)
                .on(object.program("drive"));
        if (result.action() == XDP_ABORTED || plan.get("failed") != 0) {
            throw new IllegalStateException("packets did not reach the program");
        }
        if (plan.get("program") != NOTHING && !isAsWanted(result.action(), action)) {
            throw new IllegalStateException(
                    "program " + plan.get("program") + " returned " + result.action() + " instead of " + action);
        }
        return result.nanos();
    }

    /**
     * Also accepts XDP_TX in place of XDP_REDIRECT: a reply that alternates with its request is injected on the
     * clients' interface, so it leaves on the interface where it arrived.
     */
    private static boolean isAsWanted(int action, int wanted) {
        return action == wanted || (wanted == XDP_REDIRECT && action == XDP_TX);
    }

    @Override
    public void close() {
        plans.close();
        object.close();
    }
}
