package io.weir.bench;

import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.linux.bpf.Xdp;
import io.weir.traffic.FrameSource;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;

/** A traffic generator, made of the BPF programs in generator.bpf.c that send, redirect and count frames. */
final class Generator implements AutoCloseable {

    /** The size of the UDP frames: Ethernet's minimum of 64 bytes, minus the 4-byte frame check sequence. */
    static final int FRAME_BYTES = 60;

    private static final int BATCH_FRAMES = 1 << 14;

    /**
     * A burst normally ends when it has used its CPU time budget. On a busy host that could take long, so the burst
     * also ends after 6 times that budget in wall-clock time.
     */
    private static final int TIMEOUT_FACTOR = 6;

    private final BenchObject object = BenchObject.load("generator", "generate", "sink", "redirect", "pass");
    private final MappedArray plans = object.map("plans").map();
    private final StructMemory plan = object.struct("plan", plans.value(0));

    /**
     * The result of a burst of frames.
     *
     * @param received the number of frames that reached the receiver
     * @param cpuSeconds the CPU time that the burst took
     */
    record Burst(long sent, long received, double cpuSeconds) {
        double receivedPerSecond() {
            return received / cpuSeconds;
        }
    }

    /** Attaches a program to an interface in the calling thread's namespace. */
    BpfLink attach(String program, String interfaceName) {
        return BpfLink.xdp(object.program(program), Router.ifindex(interfaceName), Xdp.Mode.NATIVE);
    }

    /** Opens a traffic source in this thread's network namespace. The BPF program "generate" fills in its frames. */
    FrameSource openSource() {
        return FrameSource.of(object.program("generate"), FRAME_BYTES);
    }

    /** Sets the interface to which the program "redirect" sends frames. */
    void redirectTo(int interfaceIndex) {
        try (Arena arena = Arena.ofConfined()) {
            object.map("ways")
                    .update(
                            arena.allocateFrom(ValueLayout.JAVA_INT, 0),
                            arena.allocateFrom(ValueLayout.JAVA_INT, interfaceIndex));
        }
    }

    /** Configures the frame template, the flows and the output interface for the following calls to {@code send}. */
    void prepare(Addresses addresses, Frame frame, Driver.FlowOrder flowOrder, int flows, int interfaceIndex) {
        byte[] padded = new byte[Frame.BYTES];
        System.arraycopy(frame.bytes(), 0, padded, 0, frame.bytes().length);
        plan.put("frame", padded);
        plan.set("address_at", frame.addressOffset());
        plan.set("port_at", frame.portOffset());
        plan.set("mask", flows - 1);
        plan.set("pick", flowOrder.ordinal());
        plan.set("client", addresses.clientWord());
        plan.set("interface", interfaceIndex);
        plan.set("sequence", 0);
        plan.set("random", 88172645463325252L);
    }

    /** Sends frames until {@code cpuSeconds} of CPU time have been used. */
    Burst send(FrameSource source, Core core, double cpuSeconds) {
        return send(source, core, cpuSeconds, Long.MAX_VALUE);
    }

    /** Sends frames until {@code cpuSeconds} of CPU time have been used or {@code maxFrames} frames have been sent. */
    Burst send(FrameSource source, Core core, double cpuSeconds, long maxFrames) {
        long receivedBefore = receivedFrames();
        long sent = 0;
        long deadline = System.nanoTime() + (long) (cpuSeconds * TIMEOUT_FACTOR * 1e9);
        long start = core.cpuNanos();
        double elapsed;
        do {
            source.send(BATCH_FRAMES);
            sent += BATCH_FRAMES;
            elapsed = (core.cpuNanos() - start) / 1e9;
        } while (elapsed < cpuSeconds && sent < maxFrames && System.nanoTime() < deadline);
        return new Burst(sent, receivedFrames() - receivedBefore, elapsed);
    }

    private long receivedFrames() {
        BpfMap counts = object.map("counts");
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = counts.firstValue(arena);
            long sum = 0;
            for (long offset = 0; offset < value.byteSize(); offset += counts.cpuStride()) {
                sum += value.get(ValueLayout.JAVA_LONG, offset);
            }
            return sum;
        }
    }

    @Override
    public void close() {
        plans.close();
        object.close();
    }
}
