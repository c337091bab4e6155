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
     * Tells the peers which configuration revisions this node has. An empty string means "none".
     *
     * @param refused the revision that this node has rejected
     * @param refusal the reason for rejecting it
     * @param proposed the revision that this node is proposing
     * @param isUnready true if this node cannot take over a VIP
     */
    record Status(
            Set<String> stored, String running, String refused, String refusal, String proposed, boolean isUnready)
            implements ConfigFrame {

        boolean canTakeOver() {
            return refused.isEmpty() && !running.isEmpty() && !isUnready;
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

    record Fetch(List<String> ids) implements ConfigFrame {}

    record FetchReply(Revision revision) implements ConfigFrame {}

    /**
     * A hash of the sender's running configuration. Sent every second, even if configuration sharing is off.
     *
     * @param roles the sender's distinct VRRP roles, such as "master", for display only. Older versions omit them
     */
    record ConfigHash(String fingerprint, boolean hasRevisions, List<String> roles) implements ConfigFrame {}

    /**
     * Lets peers check whether they have discovered the same targets as the sender. A node sends this frame every
     * second if it reads targets from SRV records or files.
     *
     * @param lists maps the hash of each SRV name or file to a hash of the targets found there
     */
    record DiscoveryHashes(Map<String, String> lists) implements ConfigFrame {}

    record TextRequest() implements ConfigFrame {}

    record TextReply(String text) implements ConfigFrame {}

    /** Asks a peer to remove a dead node from its member list. */
    record Forget(NodeId node) implements ConfigFrame {}

    private List<String> fields() {
        return switch (this) {
            case Status(var stored, var running, var refused, var refusal, var proposed, var isUnready) ->
                List.of(
                        "status",
                        String.join(" ", stored),
                        running,
                        refused,
                        refusal,
                        proposed,
                        String.valueOf(isUnready));
            case Check(var revision, var isDryRun) -> List.of("check", revision.encoded(), String.valueOf(isDryRun));
            case Verdict(var id, var refusal, var stranded) -> List.of("verdict", id, refusal, pairs(stranded));
            case Fetch(var ids) -> List.of("want", String.join(" ", ids));
            case FetchReply(var revision) -> List.of("copy", revision.encoded());
            case ConfigHash(var hash, var hasRevisions, var roles) ->
                List.of("serves", hash, String.valueOf(hasRevisions), String.join(" ", roles));
            case DiscoveryHashes(var lists) -> List.of("discovers", pairs(lists));
            case TextRequest() -> List.of("show");
            case TextReply(var text) -> List.of("served", text);
            case Forget(var node) -> List.of("forget", node.name());
        };
    }

    private static String pairs(Map<String, ?> values) {
        return values.entrySet().stream().map(Object::toString).collect(Collectors.joining(" "));
    }

    default byte[] bytes() {
        List<byte[]> parts = fields().stream()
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
            List<String> fields = new ArrayList<>();
            for (ByteBuffer in = ByteBuffer.wrap(frame); in.hasRemaining() && fields.size() < 32; ) {
                int length = in.getInt();
                fields.add(new String(frame, in.position(), length, StandardCharsets.UTF_8));
                in.position(in.position() + length);
            }
            return Optional.ofNullable(of(fields));
        } catch (BufferUnderflowException | IndexOutOfBoundsException e) {
            throw new IllegalArgumentException("truncated configuration frame", e);
        }
    }

    private static @Nullable ConfigFrame of(List<String> fields) {
        return switch (fields.get(0)) {
            case "status" -> {
                Set<String> stored = Set.copyOf(words(fields.get(1)));
                boolean isUnready = Boolean.parseBoolean(fields.get(6));
                yield new Status(stored, fields.get(2), fields.get(3), fields.get(4), fields.get(5), isUnready);
            }
            case "check" -> new Check(Revision.parse(fields.get(1)), Boolean.parseBoolean(fields.get(2)));
            case "verdict" ->
                new Verdict(fields.get(1), fields.get(2), parsePairs(fields.get(3), Long::valueOf, Long::sum));
            case "want" -> new Fetch(words(fields.get(1)));
            case "copy" -> new FetchReply(Revision.parse(fields.get(1)));
            case "serves" ->
                new ConfigHash(
                        fields.get(1),
                        Boolean.parseBoolean(fields.get(2)),
                        words(fields.size() > 3 ? fields.get(3) : ""));
            case "discovers" -> new DiscoveryHashes(parsePairs(fields.get(1), hash -> hash, (first, _) -> first));
            case "show" -> new TextRequest();
            case "served" -> new TextReply(fields.get(1));
            case "forget" -> new Forget(new NodeId(fields.get(1)));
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
