// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.TestRun;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;
import java.util.function.Supplier;

/** Runs single BPF programs with BPF_PROG_TEST_RUN, and sets and reads the packet's context (struct __sk_buff). */
final class ProgramRunner {

    /** The offset of gso_size in struct __sk_buff. */
    private static final int SKB_GSO_SIZE = 176;

    // The offset and the size of the field "cb" (control block) in struct __sk_buff.
    private static final int SKB_CONTROL_BLOCK = 48;
    private static final int CONTROL_BLOCK_BYTES = 20;

    /** BPF_F_TEST_SKB_CHECKSUM_COMPLETE: makes the kernel verify skb->csum after a test run. Older kernels lack it. */
    private static final int CHECKSUM_COMPLETE = 4;

    /**
     * The minimum size of the output buffer. It is this large because SNI routing can turn a short input packet into a
     * full-sized TCP segment.
     */
    static final int MIN_OUTPUT_BYTES = 1600;

    private static final ScopedValue<Boolean> WITHOUT_OFFLOAD = ScopedValue.newInstance();

    private final PacketNamespace namespace;
    private final BpfObjects objects;
    private final boolean hasChecksumComplete;
    private boolean isOffloadDisabled;
    private byte[] controlBlock = {};
    private byte[] lastContext = {};

    ProgramRunner(BpfObjects objects, PacketNamespace namespace) {
        this.objects = objects;
        this.namespace = namespace;
        objects.prepareEgress();
        this.hasChecksumComplete = supportsChecksumComplete();
    }

    void disableChecksumOffload(boolean disabled) {
        isOffloadDisabled = disabled;
    }

    /** Like {@link DataPath#disableChecksumOffload}, but only for the packets that this task sends. */
    static <T> T withoutChecksumOffload(Supplier<T> task) {
        return ScopedValue.where(WITHOUT_OFFLOAD, true).call(task::get);
    }

    TestRun.Result run(Hook hook, Side side, byte[] frame, int gsoSize) {
        int ingressIfindex = namespace.index(side);
        int ifindex = hook == Hook.EGRESS ? namespace.index(Side.CLIENTS) : ingressIfindex;
        boolean offloads = hasChecksumComplete && !isOffloadDisabled && !WITHOUT_OFFLOAD.isBound();
        TestRun run = hook == Hook.XDP
                ? TestRun.xdp(frame, ingressIfindex)
                : TestRun.skb(frame, ifindex, ingressIfindex).withFlags(offloads ? CHECKSUM_COMPLETE : 0);
        if (gsoSize > 0) {
            MemorySegment context = MemorySegment.ofArray(run.context());
            context.set(JAVA_INT.withByteAlignment(1), SKB_GSO_SIZE, gsoSize);
        }
        if (controlBlock.length > 0) {
            System.arraycopy(controlBlock, 0, run.context(), SKB_CONTROL_BLOCK, CONTROL_BLOCK_BYTES);
            controlBlock = new byte[0];
        }
        String program = switch (hook) {
            case XDP -> BpfObjects.XDP;
            case INGRESS -> BpfObjects.INGRESS;
            case EGRESS -> BpfObjects.EGRESS;
        };
        TestRun.Result result = new TestRun(
                        frame, run.context(), Math.max(run.outputBytes(), MIN_OUTPUT_BYTES), 1, run.flags())
                .run(objects.program(program));
        lastContext = result.context();
        return result;
    }

    /** Returns the last packet's skb->cb. Pass it to the next run to simulate a redirect. */
    byte[] controlBlock() {
        return Arrays.copyOfRange(lastContext, SKB_CONTROL_BLOCK, SKB_CONTROL_BLOCK + CONTROL_BLOCK_BYTES);
    }

    /** Sets skb->cb for the next run. That run must use a TC program. */
    void controlBlock(byte[] bytes) {
        controlBlock = bytes.clone();
    }

    /** Returns the value of skb->gso_size after the last TC program run. */
    int gsoSize() {
        return MemorySegment.ofArray(lastContext).get(JAVA_INT.withByteAlignment(1), SKB_GSO_SIZE);
    }

    private boolean supportsChecksumComplete() {
        try {
            TestRun.packet(new byte[64]).withFlags(CHECKSUM_COMPLETE).run(objects.program(BpfObjects.INGRESS));
            return true;
        } catch (KernelException unsupported) {
            return false;
        }
    }
}
