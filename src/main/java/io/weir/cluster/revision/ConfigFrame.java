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
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * What nodes tell each other about their configurations. A frame is a list of texts in UTF-8, each after its length (4 bytes). The first
 * names its type. Later versions may add types, and texts at the end.
 */
public sealed interface ConfigFrame {

    List<String> texts();

    /**
     * Sent each second, and after each change. An id is empty where there is none.
     *
     * @param refused the id of a revision that it cannot run or store
     * @param proposed the id of the revision that it waits for answers about
     * @param isOut whether it could take no VIP
     */
    record Status(Set<String> held, String running, String refused, String refusal, String proposed, boolean isOut)
            implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of(
                    "status", String.join(" ", held), running, refused, refusal, proposed, String.valueOf(isOut));
        }
    }

    /** @param isDryRun whether it is only checked, and will not be added */
    record Check(Revision revision, boolean isDryRun) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("check", revision.stored(), String.valueOf(isDryRun));
        }
    }

    /**
     * @param refusal empty if the node can run the revision
     * @param stranded by proxy, its connections to targets that the revision removes
     */
    record Verdict(String id, String refusal, Map<String, Long> stranded) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of(
                    "verdict",
                    id,
                    refusal,
                    stranded.entrySet().stream().map(Object::toString).collect(Collectors.joining(" ")));
        }
    }

    record Want(List<String> ids) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("want", String.join(" ", ids));
        }
    }

    record Copy(Revision revision) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("copy", revision.stored());
        }
    }

    /** Sent each second, also by nodes without revisions. */
    record Serves(String fingerprint, boolean hasRevisions) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("serves", fingerprint, String.valueOf(hasRevisions));
        }
    }

    /** Asks for {@link Served}. */
    record Show() implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("show");
        }
    }

    record Served(String text) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("served", text);
        }
    }

    /** Asks a peer to forget a dead node. */
    record Forget(NodeId node) implements ConfigFrame {
        @Override
        public List<String> texts() {
            return List.of("forget", node.name());
        }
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

    /**
     * @return empty for a type of a later version
     * @throws IllegalArgumentException if it is malformed
     */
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
            throw new IllegalArgumentException("a frame about the configuration ends early", cut);
        }
    }

    private static @Nullable ConfigFrame of(List<String> texts) {
        return switch (texts.get(0)) {
            case "status" ->
                new Status(
                        Set.copyOf(words(texts.get(1))),
                        texts.get(2),
                        texts.get(3),
                        texts.get(4),
                        texts.get(5),
                        Boolean.parseBoolean(texts.get(6)));
            case "check" -> new Check(Revision.parse(texts.get(1)), Boolean.parseBoolean(texts.get(2)));
            case "verdict" ->
                new Verdict(
                        texts.get(1),
                        texts.get(2),
                        words(texts.get(3)).stream()
                                .map(pair -> pair.split("=", 2))
                                .collect(Collectors.toMap(pair -> pair[0], pair -> Long.valueOf(pair[1]), Long::sum)));
            case "want" -> new Want(words(texts.get(1)));
            case "copy" -> new Copy(Revision.parse(texts.get(1)));
            case "serves" -> new Serves(texts.get(1), Boolean.parseBoolean(texts.get(2)));
            case "show" -> new Show();
            case "served" -> new Served(texts.get(1));
            case "forget" -> new Forget(new NodeId(texts.get(1)));
            default -> null;
        };
    }

    private static List<String> words(String text) {
        return text.isEmpty() ? List.of() : List.of(text.split(" "));
    }
}
