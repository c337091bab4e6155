// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.Hashes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * One version of the cluster's shared configuration. A revision is stored and sent in this form:
 *
 * <pre>
 * weir-revision 1
 * number 7
 * parent 6-0123456789abcdef
 * ...
 *
 * {:proxies [...]}
 * </pre>
 *
 * A revision's id has the form NUMBER-HASH, where the hash covers both the header and the configuration. Later Weir
 * versions may add header lines.
 */
public record Revision(Header header, String encoded) {

    /** The size limit of a revision with its header, in a file or in a cluster message. */
    public static final int MAX_ENCODED_BYTES = 16 << 20;

    public static final int MAX_BYTES = MAX_ENCODED_BYTES - 1024;

    private static final String VERSION = "weir-revision 1";
    private static final String TIMER_AUTHOR = "(timer)";
    private static final Pattern ID = Pattern.compile("[1-9][0-9]{0,8}-[0-9a-f]{16}");

    /** Matches a comment line that holds access list data. {@code io.weir.config.StoredList} writes these lines. */
    private static final Pattern LIST = Pattern.compile("^;; weir-list .*\\R?", Pattern.MULTILINE);

    /** Who created a revision, and on which node. {@code timeMs} is that node's Unix time. */
    public record Origin(String author, String node, long timeMs, String note) {}

    /**
     * A configuration revision's metadata.
     *
     * @param parent the previous revision's id; empty for an initial revision
     * @param baseHash the hash of an initial revision's text without its access lists, used to detect duplicates. In
     *     later revisions, it equals {@code textHash}
     * @param confirmSeconds the time until an automatic rollback; 0 for never
     * @param discards the ids of revisions that an operator has discarded
     * @param size the total length in characters
     */
    public record Header(
            String id,
            String parent,
            String textHash,
            String baseHash,
            boolean isFirstWithLists,
            Origin origin,
            int confirmSeconds,
            List<String> discards,
            int size) {

        public int number() {
            return Integer.parseInt(id, 0, id.indexOf('-'), 10);
        }

        public boolean isAutomatic() {
            return origin.author().equals(TIMER_AUTHOR);
        }
    }

    public static Revision of(
            Optional<Header> parent, Origin origin, int confirmSeconds, List<String> discards, String text) {
        return parse(String.join(
                "\n",
                VERSION,
                "number " + (parent.map(Header::number).orElse(0) + 1),
                "parent " + parent.map(Header::id).orElse(""),
                "author " + oneLine(origin.author()),
                "node " + oneLine(origin.node()),
                "time " + origin.timeMs(),
                "note " + oneLine(origin.note()),
                "confirm " + confirmSeconds,
                "settles " + String.join(" ", discards),
                "",
                text));
    }

    /** Builds a rollback revision. It must be identical on all nodes, so it omits the local time and node name. */
    static Revision rollbackOf(Header unconfirmed, String earlierText) {
        long timeMs = unconfirmed.origin().timeMs() + 1000L * unconfirmed.confirmSeconds();
        Origin origin = new Origin(TIMER_AUTHOR, "", timeMs, "revision " + unconfirmed.number() + " was not confirmed");
        return of(Optional.of(unconfirmed), origin, 0, List.of(), earlierText);
    }

    /** @throws IllegalArgumentException if the text is malformed or uses a newer version of the format */
    public static Revision parse(String encoded) {
        int end = encoded.indexOf("\n\n");
        if (end < 0 || !encoded.startsWith(VERSION + "\n")) {
            throw new IllegalArgumentException("it does not begin with '" + VERSION + "'");
        }
        Map<String, String> fields = new HashMap<>();
        encoded.substring(0, end)
                .lines()
                .map(line -> line.split(" ", 2))
                .forEach(parts -> fields.put(parts[0], parts.length > 1 ? parts[1] : ""));
        UnaryOperator<String> field = name -> fields.getOrDefault(name, "");
        String text = encoded.substring(end + 2);
        String textHash = hash(text);
        boolean isFirst = field.apply("parent").isEmpty();
        long timeMs = Long.parseLong(field.apply("time"));
        Header header = new Header(
                field.apply("number") + "-" + hash(encoded),
                field.apply("parent"),
                textHash,
                isFirst ? hashWithoutLists(text) : textHash,
                isFirst && LIST.matcher(text).find(),
                new Origin(field.apply("author"), field.apply("node"), timeMs, field.apply("note")),
                Integer.parseInt(field.apply("confirm")),
                Stream.of(field.apply("settles").split(" "))
                        .filter(Revision::isId)
                        .toList(),
                encoded.length());
        if (numberOf(header.id()) != numberOf(header.parent()) + 1) {
            throw new IllegalArgumentException("its number does not follow that of its parent");
        }
        return new Revision(header, encoded);
    }

    private static String hashWithoutLists(String text) {
        String plain = LIST.matcher(text).replaceAll("");
        return hash(plain.endsWith("\n") ? plain : plain + "\n");
    }

    public String text() {
        return encoded.substring(encoded.indexOf("\n\n") + 2);
    }

    public String id() {
        return header.id();
    }

    static boolean isId(String text) {
        return ID.matcher(text).matches();
    }

    static int numberOf(String id) {
        return isId(id) ? Integer.parseInt(id.substring(0, id.indexOf('-'))) : 0;
    }

    private static String oneLine(String text) {
        return text.substring(0, Math.min(text.length(), 200)).replaceAll("[\\p{C}\\p{Zl}\\p{Zp}]", " ");
    }

    private static String hash(String text) {
        return Hashes.fingerprint(Stream.of(text));
    }
}
