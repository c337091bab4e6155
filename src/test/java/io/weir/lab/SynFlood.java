package io.weir.lab;

import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.testing.Clang;
import io.weir.testing.Run;
import io.weir.traffic.FrameSource;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Sends SYNs from random addresses through a host's eth0, as fast as one processor can. */
final class SynFlood {

    private static final int FRAME_BYTES = 64;
    private static final int BATCH_FRAMES = 1 << 16;

    private SynFlood() {}

    /**
     * The result of a flood.
     *
     * @param syns the number of SYNs sent
     * @param generator a description of the packet generator
     */
    record Result(long syns, String generator) {}

    /** Sends the flood. With {@code withAcks}, each SYN is followed by an ACK to imitate a complete handshake. */
    static Result run(Host from, Host to, String device, String vip, int port, Duration duration, boolean withAcks) {
        byte[] program = compileProgram(from, to, device, vip, port, withAcks);
        return from.inNewThread(() -> {
            // Raise the CPU priority of the thread that sends the flood. Otherwise the test's other threads would slow
            // the flood down.
            Run.command(
                    "renice",
                    "-n",
                    "-10",
                    "-p",
                    Path.of("/proc/thread-self").toRealPath().getFileName().toString());
            try (BpfObject object = BpfObject.open("flood", program)) {
                object.load();
                try (BpfProgram flood = object.program("flood").loaded();
                        FrameSource source = FrameSource.of(flood, FRAME_BYTES)) {
                    long deadlineNanos = System.nanoTime() + duration.toNanos();
                    long sent = 0;
                    while (System.nanoTime() < deadlineNanos) {
                        source.send(BATCH_FRAMES);
                        sent += BATCH_FRAMES;
                    }
                    return new Result(sent, source.description());
                }
            }
        });
    }

    private static byte[] compileProgram(Host from, Host to, String device, String vip, int port, boolean withAcks) {
        try {
            return Clang.compileBpf(
                    Files.readString(Path.of("src", "test", "bpf", "flood.bpf.c")),
                    "-DINTERFACE=" + from.run("ip -o link show dev eth0").split(":")[0],
                    "-DSOURCE_MAC=" + mac(from, "eth0"),
                    "-DDESTINATION_MAC=" + mac(to, device),
                    "-DVIP=0x" + hex(vip) + "u",
                    "-DPORT=" + port,
                    "-DWITH_ACKS=" + (withAcks ? 1 : 0));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String mac(Host host, String device) {
        Matcher mac = Pattern.compile("link/ether ([0-9a-f:]{17})").matcher(host.run("ip -o link show dev " + device));
        if (!mac.find()) {
            throw new IllegalStateException("no MAC");
        }
        return "{0x" + mac.group(1).replace(":", ",0x") + "}";
    }

    private static String hex(String vip) {
        return java.util.Arrays.stream(vip.split("\\."))
                .map(part -> String.format("%02x", Integer.parseInt(part)))
                .collect(java.util.stream.Collectors.joining());
    }
}
