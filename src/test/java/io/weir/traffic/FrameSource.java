package io.weir.traffic;

import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfProgram;

/**
 * Generates test traffic by running an XDP program on frames. The program rewrites each frame and redirects it to an
 * interface. The XDP program under test then receives the frames as if they came from a real NIC.
 */
public sealed interface FrameSource extends AutoCloseable permits LiveFrames, RelayedFrames {

    /**
     * Opens a source that uses BPF_F_TEST_XDP_LIVE_FRAMES, or an AF_XDP socket if the kernel refuses that flag. Open,
     * use and close the source in the network namespace of the program's output interface.
     *
     * @param program the XDP program. This method runs it once, to find out whether the kernel accepts the flag
     */
    static FrameSource of(BpfProgram program, int frameBytes) {
        LiveFrames live = new LiveFrames(program, frameBytes);
        try {
            live.send(1);
            return live;
        } catch (KernelException refused) {
            return RelayedFrames.open(program, frameBytes, refused);
        }
    }

    /** Runs the program on this many frames, and returns when all of them were sent. */
    void send(int frames);

    /** Describes how the frames are generated. The text is printed with each benchmark result. */
    String way();

    @Override
    void close();
}
