// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.KernelException;
import io.weir.linux.bpf.TestRun;
import java.lang.foreign.MemorySegment;
import java.util.Arrays;

/** Runs single BPF programs with BPF_PROG_TEST_RUN, and sets and reads the packet's context (struct __sk_buff). */
final class ProgramRunner {

    /** The offset of gso_size in struct __sk_buff. */
    private static final int SKB_GSO_SIZE = 176;

    // The offset and the size of the field "cb" (control block) in struct __sk_buff.
    private static final int SKB_CONTROL_BLOCK = 48;
    private static final int CONTROL_BLOCK_BYTES = 20;

    /**
     * The flag BPF_F_TEST_SKB_CHECKSUM_COMPLETE (newer kernels only). It simulates a NIC that stores a checksum of the
     * whole packet in skb->csum. A BPF program that changes the packet must keep skb->csum correct, or the test run
     * fails with EBADMSG.
     */
    private static final int CHECKSUM_COMPLETE = 4;

    /**
     * The minimum size of the output buffer. It is this large because SNI routing can turn a short input packet into a
     * full-sized TCP segment.
     */
    static final int LONGEST_MADE = 1600;

    private final Surroundings surroundings;
    private final BpfObjects objects;
    private final boolean checksumComplete;
    private boolean forgetsSums;
    private byte[] controlBlock = {};
    private byte[] lastContext = {};

    ProgramRunner(BpfObjects objects, Surroundings surroundings) {
        this.objects = objects;
        this.surroundings = surroundings;
        this.checksumComplete = knowsChecksumComplete();
    }

    void forgetSums(boolean forgets) {
        forgetsSums = forgets;
    }

    TestRun.Result run(Hook hook, Side side, byte[] frame, int segment) {
        int index = surroundings.index(side);
        int at = hook == Hook.EGRESS ? surroundings.index(Side.CLIENTS) : index;
        TestRun run = hook == Hook.XDP
                ? TestRun.xdp(frame, index)
                : TestRun.skb(frame, at, index).withFlags(checksumComplete && !forgetsSums ? CHECKSUM_COMPLETE : 0);
        if (segment > 0) {
            MemorySegment context = MemorySegment.ofArray(run.context());
            context.set(JAVA_INT.withByteAlignment(1), SKB_GSO_SIZE, segment);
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
        TestRun.Result result = new TestRun(frame, run.context(), Math.max(run.room(), LONGEST_MADE), 1, run.flags())
                .on(objects.program(program));
        lastContext = result.context();
        return result;
    }

    /**
     * Returns the contents of skb->cb after the most recent run of a TC program. To simulate a redirect to ingress,
     * pass these bytes to the next run, as the kernel would.
     */
    byte[] controlBlock() {
        return Arrays.copyOfRange(lastContext, SKB_CONTROL_BLOCK, SKB_CONTROL_BLOCK + CONTROL_BLOCK_BYTES);
    }

    /** Sets skb->cb of the next packet, which must be for a TC program. */
    void controlBlock(byte[] bytes) {
        controlBlock = bytes.clone();
    }

    /** Returns the value of skb->gso_size after the last TC program run. */
    int segmentSize() {
        return MemorySegment.ofArray(lastContext).get(JAVA_INT.withByteAlignment(1), SKB_GSO_SIZE);
    }

    private boolean knowsChecksumComplete() {
        try {
            TestRun.packet(new byte[64]).withFlags(CHECKSUM_COMPLETE).on(objects.program(BpfObjects.INGRESS));
            return true;
        } catch (KernelException unknown) {
            return false;
        }
    }
}
