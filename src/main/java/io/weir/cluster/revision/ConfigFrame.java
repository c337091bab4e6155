// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.NodeId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The messages that nodes exchange about their configurations. A frame is a list of UTF-8 strings, each preceded by its
 * length (4 bytes). The first string is the message type. Later versions may add types and append strings.
 */
public sealed interface ConfigFrame {

    /**
     * A node's configuration status, sent every second and after each change. An absent id is sent as an empty string.
     *
     * @param held the ids of the revisions that the node has stored
     * @param refused the id of a revision that the node cannot run or store
     * @param proposed the id of the node's pending proposal
     * @param isOut true if the node cannot take over a VIP, for example because it is not ready or is leaving
     */
    record Status(Set<String> held, String running, String refused, String refusal, String proposed, boolean isOut)
            implements ConfigFrame {

        boolean canTakeOver() {
            return refused.isEmpty() && !running.isEmpty() && !isOut;
        }
    }

    /** Asks a peer to check a proposed configuration revision. In a dry run, the revision will not be stored. */
    record Check(Revision revision, boolean isDryRun) implements ConfigFrame {}

    /**
     * The answer to {@link Check}.
     *
     * @param refusal why the node cannot run the revision; empty if it can
     * @param stranded for each proxy, the number of connections to targets that the revision removes
     */
    record Verdict(String id, String refusal, Map<String, Long> stranded) implements ConfigFrame {}

    record Want(List<String> ids) implements ConfigFrame {}

    record Copy(Revision revision) implements ConfigFrame {}

    /**
     * A hash of the sender's running configuration. Sent every second, even if configuration sharing is off.
     *
     * @param roles the sender's distinct VRRP roles, such as "master", for display only. Older versions omit them
     */
    record Serves(String fingerprint, boolean hasRevisions, List<String> roles) implements ConfigFrame {}

    /**
     * Lets peers check whether they have discovered the same targets as the sender. A node sends this frame every
     * second if it reads targets from SRV records or files.
     *
     * @param lists maps the hash of each SRV name or file to a hash of the targets found there
     */
    record Discovers(Map<String, String> lists) implements ConfigFrame {}

    record Show() implements ConfigFrame {}

    record Served(String text) implements ConfigFrame {}

    /** Asks a peer to remove a dead node from its member list. */
    record Forget(NodeId node) implements ConfigFrame {}

    private List<String> texts() {
        return switch (this) {
            case Status(var held, var running, var refused, var refusal, var proposed, var isOut) ->
                List.of("status", String.join(" ", held), running, refused, refusal, proposed, String.valueOf(isOut));
            case Check(var revision, var isDryRun) -> List.of("check", revision.stored(), String.valueOf(isDryRun));
            case Verdict(var id, var refusal, var stranded) -> List.of("verdict", id, refusal, pairs(stranded));
            case Want(var ids) -> List.of("want", String.join(" ", ids));
            case Copy(var revision) -> List.of("copy", revision.stored());
            case Serves(var hash, var hasRevisions, var roles) ->
                List.of("serves", hash, String.valueOf(hasRevisions), String.join(" ", roles));
            case Discovers(var lists) -> List.of("discovers", pairs(lists));
            case Show() -> List.of("show");
            case Served(var text) -> List.of("served", text);
            case Forget(var node) -> List.of("forget", node.name());
        };
    }

    private static String pairs(Map<String, ?> values) {
        return values.entrySet().stream().map(Object::toString).collect(Collectors.joining(" "));
    }

    default byte[] bytes() {
        List<byte[]> parts = texts().stream()
                .map(text -> text.getBytes(StandardCharsets.UTF_8))
                .toList();
        ByteBuffer out = ByteBuffer.allocate(
                parts.stream().mapToInt(part -> Integer.BYTES + part.length).sum());
        parts.forEach(part -> out.putInt(part.length).put(part));
        return out.array();
    }

    /** Returns empty for a frame type of a later version. Throws IllegalArgumentException for a malformed frame. */
    static Optional<ConfigFrame> read(byte[] frame) {
        try {
            List<String> texts = new ArrayList<>();
            for (ByteBuffer in = ByteBuffer.wrap(frame); in.hasRemaining() && texts.size() < 32; ) {
                int length = in.getInt();
                texts.add(new String(frame, in.position(), length, StandardCharsets.UTF_8));
                in.position(in.position() + length);
            }
            return Optional.ofNullable(of(texts));
        } catch (BufferUnderflowException | IndexOutOfBoundsException cut) {
            throw new IllegalArgumentException("truncated configuration frame", cut);
        }
    }

    private static @Nullable ConfigFrame of(List<String> texts) {
        return switch (texts.get(0)) {
            case "status" -> {
                Set<String> held = Set.copyOf(words(texts.get(1)));
                boolean isOut = Boolean.parseBoolean(texts.get(6));
                yield new Status(held, texts.get(2), texts.get(3), texts.get(4), texts.get(5), isOut);
            }
            case "check" -> new Check(Revision.parse(texts.get(1)), Boolean.parseBoolean(texts.get(2)));
            case "verdict" ->
                new Verdict(texts.get(1), texts.get(2), parsePairs(texts.get(3), Long::valueOf, Long::sum));
            case "want" -> new Want(words(texts.get(1)));
            case "copy" -> new Copy(Revision.parse(texts.get(1)));
            case "serves" ->
                new Serves(
                        texts.get(1), Boolean.parseBoolean(texts.get(2)), words(texts.size() > 3 ? texts.get(3) : ""));
            case "discovers" -> new Discovers(parsePairs(texts.get(1), hash -> hash, (first, _) -> first));
            case "show" -> new Show();
            case "served" -> new Served(texts.get(1));
            case "forget" -> new Forget(new NodeId(texts.get(1)));
            default -> null;
        };
    }

    private static List<String> words(String text) {
        return text.isEmpty() ? List.of() : List.of(text.split(" "));
    }

    private static <V> Map<String, V> parsePairs(String text, Function<String, V> value, BinaryOperator<V> merge) {
        return words(text).stream()
                .map(pair -> pair.split("=", 2))
                .collect(Collectors.toMap(pair -> pair[0], pair -> value.apply(pair[1]), merge));
    }
}
