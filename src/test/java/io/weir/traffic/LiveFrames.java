package io.weir.traffic;

import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.TestRun;

/** The fastest frame source. The kernel creates and sends the frames, using BPF_PROG_TEST_RUN in live mode. */
record LiveFrames(BpfProgram program, int frameBytes) implements FrameSource {

    @Override
    public void send(int frames) {
        TestRun.packet(new byte[frameBytes])
                .withFlags(TestRun.LIVE_FRAMES)
                .repeat(frames)
                .run(program);
    }

    @Override
    public String description() {
        return "sent as live frames";
    }

    @Override
    public void close() {
        // nothing to close
    }
}
