package io.weir.traffic;

import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfProgram;

/**
 * Generates test traffic with a helper XDP program. The helper fills in each frame and redirects it to an interface.
 * The XDP program under test then receives the frames as if they came from a real NIC.
 */
public sealed interface FrameSource extends AutoCloseable permits LiveFrames, RelayedFrames {

    /**
     * Opens a frame source. It uses BPF_F_TEST_XDP_LIVE_FRAMES if the kernel accepts that flag, and an AF_XDP socket
     * otherwise. All calls, including this one, must be made in the network namespace of the output interface.
     *
     * @param program the XDP program that generates the frames. This method runs it once, to test the flag
     */
    static FrameSource of(BpfProgram program, int frameBytes) {
        LiveFrames live = new LiveFrames(program, frameBytes);
        try {
            live.send(1);
            return live;
        } catch (KernelException e) {
            return RelayedFrames.open(program, frameBytes, e);
        }
    }

    /** Runs the program on this many frames, and returns when all of them were sent. */
    void send(int frames);

    /** Describes how the frames are generated. The text is printed with each benchmark result. */
    String description();

    @Override
    void close();
}
