// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * A statement in a keepalived, HAProxy or nginx file: a keyword, its values and an optional nested block. A directive
 * reports its own problems to the {@link Remarks} of its import.
 */
public final class Directive {

    private static final int EXCERPT_LENGTH = 70;

    final Line line;
    public final List<String> words;
    public final List<Directive> block = new ArrayList<>();

    private final Remarks remarks;

    Directive(Remarks remarks, Line line, List<String> words) {
        this.remarks = remarks;
        this.line = line;
        this.words = List.copyOf(words);
    }

    public String keyword() {
        return words.getFirst();
    }

    /** Matches the keyword against a regex. Pass only constants, because compiled patterns are cached forever. */
    boolean is(String keywordRegex) {
        return Patterns.matches(keyword(), keywordRegex);
    }

    String word(int index) {
        if (index >= words.size()) {
            throw invalid("a value is missing after '" + words.getLast() + "'");
        }
        return words.get(index);
    }

    String wordOr(int index, String fallback) {
        return index < words.size() ? words.get(index) : fallback;
    }

    Optional<String> valueOf(String option) {
        int index = words.indexOf(option);
        return index > 0 ? Optional.of(word(index + 1)) : Optional.empty();
    }

    List<String> from(int index) {
        return words.subList(Math.min(index, words.size()), words.size());
    }

    int number(int index) {
        return number(word(index));
    }

    int number(String word) {
        if (!Patterns.matches(word, "[0-9]{1,9}")) {
            throw invalid("'" + word + "' is not a number");
        }
        return Integer.parseInt(word);
    }

    int port(String word) {
        int port = Patterns.matches(word, "[0-9]{1,5}") ? Integer.parseInt(word) : 0;
        if (port < 1 || port > PortRange.MAX_PORT) {
            throw invalid("'" + word + "' is not a port from 1 to " + PortRange.MAX_PORT);
        }
        return port;
    }

    PortRange ports(String word) {
        String[] bounds = word.split("-", 2);
        int first = port(bounds[0]);
        int last = port(bounds[bounds.length - 1]);
        if (last < first) {
            throw invalid("the range '" + word + "' ends before it begins");
        }
        return new PortRange(first, last);
    }

    IpAddress address(String word) {
        return tryAddress(word).orElseThrow(() -> invalid("'" + word + "' is not an IP address"));
    }

    static Optional<IpAddress> tryAddress(String word) {
        boolean hasBrackets = word.startsWith("[") && word.endsWith("]");
        return IpAddress.tryParse(hasBrackets ? word.substring(1, word.length() - 1) : word);
    }

    Stream<Directive> all(String keyword) {
        return block.stream().filter(child -> child.keyword().equals(keyword));
    }

    Optional<Directive> last(String keywordRegex) {
        return block.reversed().stream().filter(child -> child.is(keywordRegex)).findFirst();
    }

    boolean has(String keyword) {
        return all(keyword).findAny().isPresent();
    }

    static List<Directive> select(List<Directive> directives, String keywordRegex) {
        return directives.stream()
                .filter(directive -> directive.is(keywordRegex))
                .toList();
    }

    /** Calls {@code reader} for each directive. Errors are collected, so that the user sees all of them at once. */
    static void readEach(List<Directive> directives, Consumer<Directive> reader) {
        directives.forEach(directive -> directive.read(() -> reader.accept(directive)));
    }

    /** Runs the conversion of this directive, and records its error instead of throwing it. */
    void read(Runnable reader) {
        try {
            reader.run();
        } catch (InvalidInput error) {
            remarks.addError(error);
        } catch (Unsupported unsupported) {
            breaks(String.valueOf(unsupported.getMessage()));
        }
    }

    /** Warns that Weir behaves differently from this directive. */
    void differs(String text) {
        remarks.add(this, Remarks.Severity.DIFFERS, text);
    }

    void differs(Effect effect, String text) {
        differs(text);
        affects(effect);
    }

    /** Records that Weir will behave differently from this directive. This method adds no warning for the user. */
    void affects(Effect effect) {
        remarks.effects.add(Map.entry(this, effect));
    }

    /** Reports an error: Weir has no equivalent for this directive. */
    void breaks(String text) {
        remarks.add(this, Remarks.Severity.BREAKS, text);
        affects(Effect.ANYTHING);
    }

    void reportUnknown() {
        breaks(
                "this is unknown to the importer, and may affect routing or security; look up what it does, and remove it if that is not needed");
    }

    /** Records that this directive is irrelevant to Weir. */
    void ignore() {
        remarks.ignored.add(this);
    }

    InvalidInput invalid(String cause) {
        return new InvalidInput(line, cause);
    }

    InvalidInput unclosed() {
        return invalid("the file ends before the '}' of this " + keyword());
    }

    String excerpt() {
        String text = String.join(" ", words);
        return text.codePointCount(0, text.length()) <= EXCERPT_LENGTH
                ? text
                : text.substring(0, text.offsetByCodePoints(0, EXCERPT_LENGTH)) + "...";
    }
}
