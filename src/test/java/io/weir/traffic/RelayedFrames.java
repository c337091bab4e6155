package io.weir.traffic;

import io.weir.linux.KernelException;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.bpf.XdpSocket;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.testing.Run;

/** Feeds frames to an XDP program through a veth pair. Used on kernels without BPF_F_TEST_XDP_LIVE_FRAMES. */
final class RelayedFrames implements FrameSource {

    private static final String TX_DEVICE = "frames-near";
    private static final String RX_DEVICE = "frames-far";

    private final BpfLink link;
    private final XdpSocket socket;
    private final String liveFramesError;

    private RelayedFrames(BpfLink link, XdpSocket socket, String liveFramesError) {
        this.link = link;
        this.socket = socket;
        this.liveFramesError = liveFramesError;
    }

    /** @param liveFramesError the error with which the kernel refused BPF_F_TEST_XDP_LIVE_FRAMES */
    static RelayedFrames open(BpfProgram program, int frameBytes, KernelException liveFramesError) {
        Run.command("ip", "link", "add", TX_DEVICE, "type", "veth", "peer", "name", RX_DEVICE);
        BpfLink link = null;
        try {
            // Disable IPv6 link-local addresses, so that the kernel sends no packets of its own over the veth pair.
            Run.shell("for end in " + TX_DEVICE + " " + RX_DEVICE + "; do ip link set $end addrgenmode none up; done");
            link = BpfLink.xdp(program, ifindex(RX_DEVICE), Xdp.Mode.NATIVE);
            return new RelayedFrames(link, new XdpSocket(ifindex(TX_DEVICE), frameBytes), liveFramesError.errorName());
        } catch (RuntimeException e) {
            if (link != null) {
                link.close();
            }
            deleteVeth();
            throw e;
        }
    }

    private static int ifindex(String device) {
        return NetworkInterfaces.index(device).orElseThrow(() -> new IllegalStateException("no interface " + device));
    }

    private static void deleteVeth() {
        Run.command("ip", "link", "delete", TX_DEVICE);
    }

    @Override
    public void send(int frames) {
        int remaining = frames;
        while (remaining > 0 || socket.inFlight() > 0) {
            int submitted = socket.send(remaining);
            remaining -= submitted;
            if (submitted == 0) {
                // Yield, because the kernel sends the frames in its own thread, which may need this processor.
                Thread.yield();
            }
        }
    }

    @Override
    public String description() {
        return "sent by AF_XDP, live frames refused: " + liveFramesError;
    }

    @Override
    public void close() {
        socket.close();
        link.close();
        deleteVeth();
    }
}
