package io.weir.lab;

import io.weir.testing.Clang;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.function.UnaryOperator;

/** A veth pair between two hosts. */
public record Link(Host host, String device, Host other, String otherDevice) {

    private static final String PASS = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>
            SEC("xdp") int pass(struct xdp_md *context) { return XDP_PASS; }
            """;

    static Link make(Host host, String device, Host other, String otherDevice) {
        Run.command(
                "ip",
                "-n",
                host.namespace(),
                "link",
                "add",
                device,
                "type",
                "veth",
                "peer",
                "name",
                otherDevice,
                "netns",
                other.namespace());
        Link link = new Link(host, device, other, otherDevice);
        link.set("up");
        return link;
    }

    /**
     * Makes the veth pair behave like a physical link: checksums are complete, and large segments are split before a
     * frame leaves. GRO stays on at both ends, because a veth needs it to accept redirected frames.
     */
    public Link withoutOffloads() {
        ends(end -> "ethtool -K " + end + " tx off tso off gso off gro on >/dev/null");
        return this;
    }

    /** Restores the default offloads of a veth pair. Neither end may run native XDP. */
    Link withOffloads() {
        ends(end -> "ethtool -K " + end + " tx on tso on gso on gro off >/dev/null");
        return this;
    }

    /**
     * Attaches an XDP program that passes all frames to {@code device}. A veth needs such a program to receive frames
     * that its peer sends by XDP_TX. For redirected frames, GRO is enough.
     */
    public Link takesFramesOfXdpTx() {
        Path program = host.lab().file("pass.o");
        try {
            Files.write(program, Clang.object(PASS));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        host.run("ip link set " + device + " xdpdrv obj " + program + " sec xdp");
        return this;
    }

    Link mtu(int bytes) {
        return set("mtu " + bytes);
    }

    Link set(String what) {
        ends(end -> "ip link set " + end + " " + what);
        return this;
    }

    private void ends(UnaryOperator<String> line) {
        List.of(host, other).forEach(end -> end.run(line.apply(end == host ? device : otherDevice)));
    }
}
