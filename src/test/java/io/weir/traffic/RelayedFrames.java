package io.weir.traffic;

import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.bpf.XdpSocket;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.testing.Run;

/**
 * The fallback for kernels that refuse BPF_F_TEST_XDP_LIVE_FRAMES. An AF_XDP socket sends blank frames into a veth
 * pair, and the XDP program runs at the other end. The program gets the frames one at a time instead of in batches.
 */
final class RelayedFrames implements FrameSource {

    private static final String NEAR = "frames-near";
    private static final String FAR = "frames-far";

    private final BpfLink link;
    private final XdpSocket socket;
    private final String refusal;

    private RelayedFrames(BpfLink link, XdpSocket socket, String refusal) {
        this.link = link;
        this.socket = socket;
        this.refusal = refusal;
    }

    /** @param refusal the error with which the kernel refused BPF_F_TEST_XDP_LIVE_FRAMES */
    static RelayedFrames open(BpfProgram program, int frameBytes, KernelException refusal) {
        Run.command("ip", "link", "add", NEAR, "type", "veth", "peer", "name", FAR);
        BpfLink link = null;
        try {
            // Disable IPv6 link-local addresses, so that the kernel sends no packets of its own over the veth pair.
            Run.shell("for end in " + NEAR + " " + FAR + "; do ip link set $end addrgenmode none up; done");
            link = BpfLink.xdp(program, index(FAR), Xdp.Mode.NATIVE);
            return new RelayedFrames(link, new XdpSocket(index(NEAR), frameBytes), refusal.errorName());
        } catch (RuntimeException failed) {
            if (link != null) {
                link.close();
            }
            remove();
            throw failed;
        }
    }

    private static int index(String device) {
        return NetworkInterfaces.index(device).orElseThrow(() -> new IllegalStateException("no interface " + device));
    }

    private static void remove() {
        Run.command("ip", "link", "delete", NEAR);
    }

    @Override
    public void send(int frames) {
        int left = frames;
        while (left > 0 || socket.underway() > 0) {
            int handed = socket.send(left);
            left -= handed;
            if (handed == 0) {
                // Yield, because the kernel sends the frames in its own thread, which may need this processor.
                Thread.yield();
            }
        }
    }

    @Override
    public String way() {
        return "sent by AF_XDP, live frames refused: " + refusal;
    }

    @Override
    public void close() {
        socket.close();
        link.close();
        remove();
    }
}
