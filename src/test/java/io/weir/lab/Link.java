package io.weir.lab;

import io.weir.testing.Clang;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** A veth pair between two hosts. */
public record Link(Host host, String device, Host peer, String peerDevice) {

    /** The XDP program that passes all frames. It is compiled once, at its first use. */
    private static final class XdpPassProgram {
        static final byte[] OBJECT = Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                SEC("xdp") int pass(struct xdp_md *context) { return XDP_PASS; }
                """);
    }

    static Link create(Host host, String device, Host peer, String peerDevice) {
        host.ip(
                "link add name " + device + " type veth peer name " + peerDevice + " netns " + peer.namespace(),
                "link set dev " + device + " up");
        peer.ip("link set dev " + peerDevice + " up");
        return new Link(host, device, peer, peerDevice);
    }

    /**
     * Makes the veth pair behave like a physical link: checksums are complete, and large segments are split before a
     * frame leaves. GRO stays on at both ends, because a veth needs it to accept redirected frames.
     */
    public Link withoutOffloads() {
        return setOffloads("tx off tso off gso off gro on");
    }

    /** Restores the default offloads of a veth pair. Call this only while neither end has a native XDP program. */
    Link withOffloads() {
        return setOffloads("tx on tso on gso on gro off");
    }

    /**
     * Gives both ends a queue for each CPU, so that the CPU that sends a frame also receives it. A single queue is served
     * by one CPU at a time. If that CPU is busy, a flood from another CPU keeps the queue full, and most frames are lost.
     */
    Link withQueuePerCpu() {
        int cpus = Integer.parseInt(host.run("nproc --all").strip());
        // XDP requires a receive queue for each of the peer's transmit queues, so add the receive queues first.
        for (String direction : List.of("rx", "tx")) {
            host.run("ethtool -L %s %s %d".formatted(device, direction, cpus));
            peer.run("ethtool -L %s %s %d".formatted(peerDevice, direction, cpus));
        }
        if (cpus > 1) { // an interface with a single queue has no XPS settings
            steerTransmitsByCpu(host, device, cpus);
            steerTransmitsByCpu(peer, peerDevice, cpus);
        }
        return this;
    }

    /** Sets up transmit packet steering (XPS). Mounts sysfs again, to see the namespace's interfaces. */
    private static void steerTransmitsByCpu(Host host, String device, int cpus) {
        StringBuilder script = new StringBuilder("mount -t sysfs sysfs /sys\n");
        for (int cpu = 0; cpu < cpus; cpu++) {
            // The kernel reads a CPU mask as groups of 32 bits, separated by commas.
            String mask = Integer.toHexString(1 << (cpu % 32)) + ",00000000".repeat(cpu / 32);
            script.append("echo %s >/sys/class/net/%s/queues/tx-%d/xps_cpus\n".formatted(mask, device, cpu));
        }
        host.command("unshare", "--mount", "sh", "-ec", script.toString());
    }

    /** Attaches a no-op XDP program, which a veth needs in order to receive XDP_TX frames. */
    public Link withXdpPass() {
        Path program = host.lab().file("pass.o");
        try {
            Files.write(program, XdpPassProgram.OBJECT);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        host.run("ip link set " + device + " xdpdrv obj " + program + " sec xdp");
        return this;
    }

    Link mtu(int bytes) {
        return set("mtu " + bytes);
    }

    Link set(String options) {
        host.ip("link set " + device + " " + options);
        peer.ip("link set " + peerDevice + " " + options);
        return this;
    }

    private Link setOffloads(String features) {
        ethtool(host, device + " " + features);
        ethtool(peer, peerDevice + " " + features);
        return this;
    }

    private static void ethtool(Host host, String arguments) {
        host.command(("ethtool -K " + arguments).split(" "));
    }
}
