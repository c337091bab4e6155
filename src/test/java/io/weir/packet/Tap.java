package io.weir.packet;

import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.RingBuffer;
import io.weir.linux.bpf.TcDirection;
import io.weir.linux.bpf.TcFilter;
import io.weir.linux.bpf.TestRun;
import io.weir.testing.Clang;
import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Captures the frames that a BPF program sends to an interface with bpf_clone_redirect(). The kernel delivers such
 * frames even under BPF_PROG_TEST_RUN.
 */
final class Tap implements AutoCloseable {

    private static final byte[] OBJECT = Clang.compileBpf("""
            #include <linux/bpf.h>
            #include <linux/pkt_cls.h>
            #include <bpf/bpf_endian.h>
            #include <bpf/bpf_helpers.h>
            struct { __uint(type, BPF_MAP_TYPE_RINGBUF); __uint(max_entries, 1 << 24); } frames SEC(".maps");
            struct frame { __u32 length; __be16 tag[2]; __u8 bytes[4096]; };
            SEC("tc") int take(struct __sk_buff *context) {
                struct frame *frame;
                __u64 last = context->len - 1;
                if (context->pkt_type) /* not for this host: the far end looks for routers */
                    return TC_ACT_UNSPEC;
                frame = bpf_ringbuf_reserve(&frames, sizeof(*frame), 0);
                if (!frame)
                    return TC_ACT_SHOT;
                frame->length = context->len;
                frame->tag[0] = context->vlan_present ? context->vlan_proto : 0;
                frame->tag[1] = bpf_htons(context->vlan_tci);
                bpf_skb_load_bytes(context, 0, frame->bytes, (last & 4095) + 1);
                bpf_ringbuf_submit(frame, BPF_RB_NO_WAKEUP);
                return TC_ACT_SHOT;
            }
            SEC("tc") int mark(struct __sk_buff *context) {
                return bpf_clone_redirect(context, context->ifindex, BPF_F_INGRESS);
            }
            char weir_license[] SEC("license") = "GPL";
            """);

    private static final int MAC_PAIR_BYTES = 12;
    private static final Duration TIMEOUT = Duration.ofSeconds(20);

    private final BpfProgram markerProgram;
    private final RingBuffer frames;
    private final TestRun marker;

    Tap(int interfaceIndex) {
        marker = TestRun.skb(Arrays.copyOf(Side.CLIENTS.mac().bytes(), 64), interfaceIndex, interfaceIndex);
        try (BpfObject object = BpfObject.open("tap", OBJECT)) {
            object.load();
            markerProgram = object.program("mark").loaded();
            try (BpfProgram captureProgram = object.program("take").loaded();
                    BpfMap ring = object.map("frames").loaded()) {
                frames = new RingBuffer(ring);
                TcFilter.createClsact(interfaceIndex);
                new TcFilter(interfaceIndex, TcDirection.INGRESS, 1, 1).attach(captureProgram);
            }
        }
    }

    /**
     * Returns the frames captured since the last call. Frames can arrive late on a busy CPU. To be sure that it has
     * them all, this method sends a marker frame and waits for the marker to arrive.
     */
    synchronized List<byte[]> drain() {
        List<byte[]> captured = new ArrayList<>();
        marker.run(markerProgram);
        long startNanos = System.nanoTime();
        while (!captured.removeIf(frame -> Arrays.equals(frame, marker.packet()))) {
            if (frames.consume(record -> captured.add(frame(record)), Integer.MAX_VALUE) == 0
                    && System.nanoTime() - startNanos > TIMEOUT.toNanos()) {
                throw new AssertionError("timed out waiting for the marker frame");
            }
        }
        return captured;
    }

    /** Rebuilds a frame, including the VLAN tag that the kernel stores in its metadata. */
    private static byte[] frame(MemorySegment record) {
        byte[] tag = record.asSlice(4, record.get(JAVA_BYTE, 4) == 0 ? 0 : 4).toArray(JAVA_BYTE);
        byte[] bytes = record.asSlice(8, record.get(JAVA_INT, 0)).toArray(JAVA_BYTE);
        return ByteBuffer.allocate(tag.length + bytes.length)
                .put(bytes, 0, MAC_PAIR_BYTES)
                .put(tag)
                .put(bytes, MAC_PAIR_BYTES, bytes.length - MAC_PAIR_BYTES)
                .array();
    }

    @Override
    public void close() {
        frames.close();
        markerProgram.close();
    }
}
