package io.weir.traffic;

import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.NetworkNamespace;
import io.weir.linux.bpf.BpfLink;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.Xdp;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.testing.Clang;
import io.weir.testing.LabTest;
import io.weir.testing.Namespaces;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

@LabTest
class RelayedFramesTest {

    private static final int FRAMES = 10_000;

    /**
     * The source of two BPF programs. The sender writes a sequence number into each frame, starting at 1. The receiver
     * adds up these numbers.
     */
    private static final String PROGRAMS = """
            #include <linux/bpf.h>
            #include <bpf/bpf_helpers.h>

            struct frame { __u8 macs[12]; __u16 type; __u16 pad; __u32 number; };
            struct {
                __uint(type, BPF_MAP_TYPE_ARRAY);
                __uint(max_entries, 2);
                __type(key, __u32);
                __type(value, __u64);
            } numbers SEC(".maps");

            static __u64 *number(__u32 key) { return bpf_map_lookup_elem(&numbers, &key); }

            SEC("xdp") int writes(struct xdp_md *context)
            {
                struct frame *frame = (void *)(long)context->data;
                __u64 *last = number(0);
                if (!last || (void *)(frame + 1) > (void *)(long)context->data_end)
                    return XDP_DROP;
                frame->type = 0xb588; /* for experiments */
                frame->number = __sync_fetch_and_add(last, 1) + 1;
                return bpf_redirect(OUT, 0);
            }

            SEC("xdp") int adds(struct xdp_md *context)
            {
                struct frame *frame = (void *)(long)context->data;
                __u64 *sum = number(1);
                if (sum && (void *)(frame + 1) <= (void *)(long)context->data_end && frame->type == 0xb588)
                    __sync_fetch_and_add(sum, frame->number);
                return XDP_DROP;
            }

            char frames_license[] SEC("license") = "GPL";
            """;

    @Test
    void the_af_xdp_fallback_delivers_each_frame_exactly_once() throws Exception {
        try (Namespaces lab = new Namespaces("frames")) {
            lab.create("from");
            lab.create("to");
            lab.connect("to", "in", "from", "out");
            int outIfindex = NetworkNamespace.run(lab.path("from"), () -> ifindex("out"));
            try (BpfObject object = BpfObject.open("frames", Clang.compileBpf(PROGRAMS, "-DOUT=" + outIfindex))) {
                object.load();
                try (BpfProgram sender = object.program("writes").loaded();
                        BpfProgram receiver = object.program("adds").loaded();
                        BpfMap numbers = object.map("numbers").loaded();
                        BpfLink _ = NetworkNamespace.run(
                                lab.path("to"), () -> BpfLink.xdp(receiver, ifindex("in"), Xdp.Mode.NATIVE))) {
                    String description = NetworkNamespace.run(lab.path("from"), () -> send(sender));
                    assertThat(description).isEqualTo("sent by AF_XDP, live frames refused: EPERM");
                    assertThat(read(numbers, 0)).isEqualTo(FRAMES);
                    Await.until("all frames have arrived", () -> read(numbers, 1) == FRAMES * (FRAMES + 1L) / 2);
                    assertThat(lab.run("from", "ip -o link")).doesNotContain("frames-near");
                }
            }
        }
    }

    private static String send(BpfProgram program) {
        try (FrameSource source = RelayedFrames.open(program, 60, new KernelException("live frames", Errno.EPERM))) {
            source.send(FRAMES);
            return source.description();
        }
    }

    private static int ifindex(String device) {
        return NetworkInterfaces.index(device).orElseThrow();
    }

    private static long read(BpfMap numbers, int key) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment value = arena.allocate(JAVA_LONG);
            numbers.lookup(arena.allocateFrom(JAVA_INT, key), value);
            return value.get(JAVA_LONG, 0);
        }
    }
}
