package io.weir.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.scalecube.cluster.Member;
import io.scalecube.cluster.membership.MemberStatus;
import io.scalecube.cluster.transport.api.Message;
import io.weir.CompiledClass;
import io.weir.cluster.MessageAllowlist.StatusReport;
import io.weir.testing.Seed;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.io.ObjectOutputStream;
import java.io.Serializable;
import java.lang.reflect.Constructor;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class AllowlistCodecTest {

    private static final Member MEMBER_1 = new Member("id-1", "lb-1", "192.0.2.1:7946", "default");
    private static final Member MEMBER_2 = new Member("id-2", null, "[2001:db8::2]:7946", "default");

    private final List<StatusReport> observations = new ArrayList<>();
    private final AllowlistCodec codec = new AllowlistCodec(observations::add);

    /** Creates an object by reflection, because scalecube's message classes are not public. */
    private static Object instantiate(String type, Class<?>[] parameterTypes, Object... arguments) {
        try {
            Constructor<?> constructor =
                    Class.forName("io.scalecube.cluster." + type).getDeclaredConstructor(parameterTypes);
            constructor.setAccessible(true);
            return constructor.newInstance(arguments);
        } catch (ReflectiveOperationException e) {
            throw new AssertionError(e);
        }
    }

    private static Object ping() {
        return instantiate(
                "fdetector.PingData",
                new Class<?>[] {Member.class, Member.class, Member.class},
                MEMBER_1,
                MEMBER_2,
                MEMBER_1);
    }

    private static Object memberRecord(MemberStatus status, int incarnation) {
        return instantiate(
                "membership.MembershipRecord",
                new Class<?>[] {Member.class, MemberStatus.class, int.class},
                MEMBER_2,
                status,
                incarnation);
    }

    private static Message message(String qualifier, Object data) {
        return Message.withData(data)
                .qualifier(qualifier)
                .correlationId(null)
                .sender("192.0.2.1:7946")
                .build();
    }

    private static Message gossip(Message inner) {
        Object gossip = instantiate(
                "gossip.Gossip", new Class<?>[] {String.class, Message.class, long.class}, "id-1", inner, 7L);
        return message(
                "sc/gossip/req",
                instantiate("gossip.GossipRequest", new Class<?>[] {List.class, String.class}, List.of(gossip), "id"));
    }

    static Stream<Message> messages() {
        Class<?>[] memberParameter = {Member.class};
        return Stream.of(
                message("sc/fdetector/ping", ping()),
                message(
                        "sc/fdetector/pingReq",
                        instantiate(
                                "fdetector.PingData", new Class<?>[] {Member.class, Member.class}, MEMBER_1, MEMBER_2)),
                message(
                        "sc/membership/sync",
                        instantiate(
                                "membership.SyncData",
                                new Class<?>[] {Collection.class},
                                List.of(
                                        memberRecord(MemberStatus.SUSPECT, 1 << 30),
                                        memberRecord(MemberStatus.LEAVING, 0)))),
                gossip(message("sc/membership/gossip", memberRecord(MemberStatus.ALIVE, 3))),
                gossip(message(MessageAllowlist.GOSSIP, new byte[] {1, 2, 3})),
                message("sc/metadata/req", instantiate("metadata.GetMetadataRequest", memberParameter, MEMBER_1)),
                message(
                        "sc/metadata/resp",
                        instantiate(
                                "metadata.GetMetadataResponse",
                                new Class<?>[] {Member.class, ByteBuffer.class},
                                MEMBER_1,
                                ByteBuffer.wrap(new byte[] {4, 5}))));
    }

    @ParameterizedTest
    @MethodSource("messages")
    void every_message_type_survives_a_round_trip(Message message) {
        byte[] bytes = codec.encode(message);
        Message decoded = codec.decode(bytes);
        assertThat(decoded.qualifier()).isEqualTo(message.qualifier());
        assertThat(decoded.sender()).isEqualTo(message.sender());
        Object content = decoded.data();
        assertThat(content).hasSameClassAs(message.data());
        assertThat(codec.encode(decoded)).isEqualTo(bytes);
    }

    @Test
    void encoding_a_gossip_message_passes_its_member_status_to_a_callback() {
        codec.encode(gossip(message("sc/membership/gossip", memberRecord(MemberStatus.SUSPECT, 3))));
        assertThat(observations).containsExactly(new StatusReport(MEMBER_2, MemberStatus.SUSPECT, 3));
    }

    /** A class that sets a flag when Java deserializes it, so that a test can detect unsafe deserialization. */
    static final class Intruder implements Serializable {
        private static final long serialVersionUID = 1;
        private static boolean wasDeserialized;

        private void readObject(ObjectInputStream in) throws IOException {
            wasDeserialized = true;
        }
    }

    @Test
    void a_class_outside_the_allowlist_is_neither_encoded_nor_decoded() throws IOException {
        assertThatThrownBy(() -> codec.encode(message(MessageAllowlist.GOSSIP, new Intruder())))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("Intruder");
        ByteArrayOutputStream serialized = new ByteArrayOutputStream();
        try (ObjectOutputStream out = new ObjectOutputStream(serialized)) {
            out.writeObject(new Intruder());
        }
        assertThatThrownBy(() -> codec.decode(serialized.toByteArray())).isInstanceOf(IllegalArgumentException.class);
        assertThat(Intruder.wasDeserialized).isFalse();
    }

    @Test
    void the_cluster_package_never_uses_java_serialization() {
        assertThat(CompiledClass.productClasses())
                .filteredOn(compiled -> compiled.name().startsWith("io.weir.cluster."))
                .isNotEmpty()
                .filteredOn(AllowlistCodecTest::usesSerialization)
                .extracting(CompiledClass::name)
                .isEmpty();
        assertThat(usesSerialization(CompiledClass.of(AllowlistCodecTest.class)))
                .isTrue();
    }

    private static boolean usesSerialization(CompiledClass compiled) {
        return compiled.references(ObjectInputStream.class) || compiled.references(ObjectOutputStream.class);
    }

    @Test
    void a_message_is_refused_if_its_content_does_not_match_its_type() {
        for (Message mismatched : List.of(
                message("sc/fdetector/ping", memberRecord(MemberStatus.ALIVE, 0)),
                message("sc/membership/sync", new byte[0]),
                message("unheard/of", new byte[0]),
                gossip(message("sc/membership/gossip", "a text")),
                gossip(gossip(message(MessageAllowlist.GOSSIP, new byte[0]))),
                Message.withData(new byte[0]).build())) {
            assertThatThrownBy(() -> codec.decode(codec.encode(mismatched)))
                    .as(mismatched.toString())
                    .isInstanceOf(IllegalArgumentException.class);
        }
    }

    @Test
    void a_ping_message_with_a_null_member_field_is_refused() {
        Object pingWithNullMember =
                instantiate("fdetector.PingData", new Class<?>[] {Member.class, Member.class}, MEMBER_1, null);
        assertThatThrownBy(() -> codec.decode(codec.encode(message("sc/fdetector/ping", pingWithNullMember))))
                .hasMessage("a required field of a message is null");
    }

    @ParameterizedTest
    @MethodSource("messages")
    void messages_with_missing_or_extra_bytes_are_refused(Message message) {
        byte[] bytes = codec.encode(message);
        for (int length = 0; length < bytes.length; length++) {
            byte[] truncated = Arrays.copyOf(bytes, length);
            assertThatThrownBy(() -> codec.decode(truncated)).isInstanceOf(IllegalArgumentException.class);
        }
        assertThatThrownBy(() -> codec.decode(Arrays.copyOf(bytes, bytes.length + 1)))
                .isInstanceOf(IllegalArgumentException.class);
    }

    /**
     * The parser may throw only IllegalArgumentException. In particular, a corrupt length field must not cause a huge
     * allocation.
     */
    @Test
    void a_randomly_damaged_message_is_either_parsed_or_refused() {
        List<byte[]> validMessages = messages().map(codec::encode).toList();
        Seed.runCases(20_000, random -> {
            byte[] bytes = corrupt(
                    validMessages.get(random.nextInt(validMessages.size())).clone(), random);
            try {
                assertThat(codec.decode(bytes)).isNotNull();
            } catch (IllegalArgumentException e) {
                assertThat(e).isNotNull();
            }
        });
    }

    private static byte[] corrupt(byte[] bytes, Random random) {
        for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
            int offset = random.nextInt(bytes.length);
            switch (random.nextInt(3)) {
                case 0 -> bytes[offset] = (byte) random.nextInt();
                case 1 -> bytes[offset] ^= (byte) (1 << random.nextInt(8));
                default -> ByteBuffer.wrap(bytes).put(offset, (byte) (random.nextBoolean() ? 0x7f : -1));
            }
        }
        return bytes;
    }
}
