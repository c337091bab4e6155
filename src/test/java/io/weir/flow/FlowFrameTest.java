package io.weir.flow;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.testing.Seed;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FlowFrameTest {

    private static final Path RECORDED_FRAMES = Path.of("src/test/resources/io/weir/flow/frames-0.1.0.txt");

    /**
     * A recorded replication frame of version 3. It holds a header, the listeners, the targets and two flows: an open
     * flow with a TCP sequence offset, and a closed flow without an offset.
     */
    private static final String VERSION_3 = "0303" + "00000007" + "00000003" + "0001e240"
            + "000100c000025001bb03776562"
            + "0001000a0100011f9000"
            + "0002"
            + "02000000000a000000000200001388000003e8fedcba9808"
            + "01000000000a000000000300001388000003e8";

    @Test
    void every_frame_survives_a_round_trip() {
        Seed.runCases(500, random -> {
            FlowFrame frame = Flows.randomFrame(random);
            byte[] bytes = FlowFrameWriter.write(frame);

            assertThat(bytes.length).isLessThanOrEqualTo(PeerLink.MAX_FRAME);
            FlowFrame decoded = FlowFrameReader.read(bytes);
            assertThat(FlowFrameWriter.write(decoded)).isEqualTo(bytes);
            if (!(frame instanceof FlowFrame.BucketSums)) { // BucketSums.equals() compares arrays by identity
                assertThat(decoded).isEqualTo(frame);
            }
        });
    }

    @Test
    void frames_match_those_recorded_from_the_first_release() throws IOException {
        List<String> lines = Files.readAllLines(RECORDED_FRAMES);
        assertThat(lines).hasSize(FlowFrameType.values().length);
        for (String line : lines) {
            String name = line.substring(0, line.indexOf(' '));
            byte[] recorded = HexFormat.of().parseHex(line.substring(name.length() + 1));
            FlowFrame frame = RecordedFrames.frames().get(name);
            assertThat(FlowFrameWriter.write(frame))
                    .as("encoded frame: " + name)
                    .isEqualTo(recorded);
            FlowFrame decoded = FlowFrameReader.read(recorded);
            if (frame instanceof FlowFrame.BucketSums sums) { // BucketSums.equals() compares arrays by identity
                assertThat(((FlowFrame.BucketSums) decoded).counts()).isEqualTo(sums.counts());
                assertThat(((FlowFrame.BucketSums) decoded).sums()).isEqualTo(sums.sums());
            } else {
                assertThat(decoded).as("decoded frame: " + name).isEqualTo(frame);
            }
        }
    }

    @Test
    void a_corrupted_frame_is_either_rejected_or_survives_a_round_trip() {
        Seed.runCases(5_000, random -> {
            byte[] bytes = FlowFrameWriter.write(Flows.randomFrame(random));
            switch (random.nextInt(3)) {
                case 0 -> bytes[random.nextInt(Math.min(bytes.length, 100))] ^= (byte) (1 << random.nextInt(8));
                case 1 -> bytes = Arrays.copyOf(bytes, random.nextInt(bytes.length + 10));
                default -> random.nextBytes(bytes);
            }
            try {
                // If the frame still parses, serializing it again must give the same bytes.
                assertThat(FlowFrameWriter.write(FlowFrameReader.read(bytes))).isEqualTo(bytes);
            } catch (Frames.MalformedException e) {
                assertThat(e.getMessage()).isNotBlank();
            }
        });
    }

    @Test
    void a_frame_with_sni_routed_flows_is_encoded_in_wire_format_3() {
        FlowFrame frame = new FlowFrame.Changes(
                new FlowFrame.Head(7, 3, 123_456),
                List.of(
                        new FlowFrame.Change(true, Flows.spliced(1, 0xfedcba98)),
                        new FlowFrame.Change(false, Flows.numbered(2))));

        assertThat(HexFormat.of().formatHex(FlowFrameWriter.write(frame))).isEqualTo(VERSION_3);
        assertThat(FlowFrameReader.read(HexFormat.of().parseHex(VERSION_3))).isEqualTo(frame);
        assertThat(FlowFingerprint.of(Flows.spliced(1, 0xfedcba98), RecordedFrames.SECRET))
                .isEqualTo(1360560863525800702L);
    }

    @ParameterizedTest
    @CsvSource({"^03, 02, does not match the version", "ba9808, ba9800, has no scales", "00c00002, 01c00002, is not TCP"
    })
    void a_replication_frame_with_an_invalid_sni_routed_flow_is_refused(
            String pattern, String replacement, String message) {
        byte[] bytes = HexFormat.of().parseHex(VERSION_3.replaceFirst(pattern, replacement));

        assertThatThrownBy(() -> FlowFrameReader.read(bytes))
                .isInstanceOf(Frames.MalformedException.class)
                .hasMessageContaining(message);
    }

    @Test
    void a_frame_of_an_unknown_version_is_refused() {
        byte[] bytes = FlowFrameWriter.write(new FlowFrame.Ack(1, 2));
        assertThat(FlowFrameReader.hasUnknownVersion(bytes)).isFalse();
        bytes[0] = 1;

        assertThat(FlowFrameReader.hasUnknownVersion(bytes)).isTrue();
        assertThatThrownBy(() -> FlowFrameReader.read(bytes))
                .isInstanceOf(Frames.MalformedException.class)
                .hasMessage("unknown version");
    }

    @Test
    void a_frame_with_trailing_bytes_is_refused() {
        byte[] bytes = FlowFrameWriter.write(new FlowFrame.Ack(1, 2));

        assertThatThrownBy(() -> FlowFrameReader.read(Arrays.copyOf(bytes, bytes.length + 3)))
                .hasMessage("3 trailing bytes");
    }

    @Test
    void a_listener_index_out_of_range_is_refused() {
        byte[] withoutListeners = ByteBuffer.allocate(FlowFrameWriter.HEAD_BYTES + 6)
                .put(FlowFrameWriter.VERSION)
                .put(FlowFrameType.CHANGES.number)
                .putShort(FlowFrameWriter.HEAD_BYTES + 4, (short) 1)
                .array();

        assertThatThrownBy(() -> FlowFrameReader.read(Arrays.copyOf(withoutListeners, withoutListeners.length + 20)))
                .hasMessage("listener or target index is out of range");
    }

    /** A SILENCE frame announces that replication is disabled. */
    @Test
    void a_frame_of_type_SILENCE_is_refused_if_its_header_is_not_zero() {
        byte[] bytes = FlowFrameWriter.write(FlowFrame.Silence.FRAME);
        bytes[2] = 1;

        assertThatThrownBy(() -> FlowFrameReader.read(bytes)).hasMessage("the header of SILENCE is not zero");
    }

    @Test
    void flows_that_share_a_target_keep_their_own_listeners_in_consecutive_frames() {
        FlowRecord first = Flows.numbered(1);
        Flow.Peer otherPort = new Flow.Peer(first.vip().address(), 80);
        List<FlowRecord> flows = List.of(
                first,
                withListener(first, Protocol.UDP, first.vip(), first.proxy()),
                withListener(first, Protocol.UDP, otherPort, first.proxy()),
                withListener(first, Protocol.UDP, otherPort, "other"));
        ChangesWriter writer = new ChangesWriter();
        for (List<FlowRecord> sent : List.of(flows, flows.reversed())) {
            sent.forEach(flow -> writer.add(true, flow));
            var frame = (FlowFrame.Changes) FlowFrameReader.read(writer.finish(new FlowFrame.Head(1, 1, 0)));

            assertThat(frame.changes()).map(FlowFrame.Change::flow).isEqualTo(sent);
        }
    }

    private static FlowRecord withListener(FlowRecord flow, Protocol protocol, Flow.Peer vip, String proxy) {
        return new FlowRecord(protocol, flow.client(), vip, flow.target(), proxy, flow.age(), flow.idle());
    }

    /** Released versions of Weir limit a frame to 64 KiB. */
    @Test
    void a_full_replication_frame_is_at_most_64_KiB() {
        ChangesWriter writer = new ChangesWriter();
        int flows = 0;
        while (writer.add(true, Flows.numbered(flows))) {
            flows++;
        }

        assertThat(writer.finish(new FlowFrame.Head(1, 1, 0)).length).isBetween(63 << 10, 64 << 10);
    }

    @Test
    void a_second_flow_with_the_same_listener_and_target_adds_19_bytes_to_a_frame() {
        ChangesWriter writer = new ChangesWriter();
        writer.add(true, Flows.numbered(1));
        int oneFlowBytes = writer.bytes();
        writer.add(true, Flows.numbered(2));

        assertThat(writer.bytes() - oneFlowBytes).isEqualTo(19);
    }
}
