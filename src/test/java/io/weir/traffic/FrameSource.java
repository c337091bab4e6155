package io.weir.traffic;

import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfProgram;

/**
 * Runs an XDP program on frames. The program rewrites each frame and redirects it to an interface. With either
 * implementation, the receiving program gets XDP frames as if from a real NIC.
 */
public sealed interface FrameSource extends AutoCloseable permits LiveFrames, RelayedFrames {

    /**
     * Opens a source of live frames or, if the kernel refuses them, of frames from a socket. Open, use and close it in the
     * namespace of the interface to which the program redirects.
     *
     * @param program runs once now as a test
     * @param frameBytes the size of each frame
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

    /** Describes the source, to be printed with each result. */
    String way();

    @Override
    void close();
}
