// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Parses keepalived.conf(5) into directives. The source lines are kept, so that {@link VrrpText} can rewrite them. */
public final class KeepalivedReader {

    /**
     * A parsed keepalived file. Includes are resolved, but parameters, conditions and loops are not expanded.
     *
     * @param directives the top-level directives
     * @param lines the words of each line, without comments
     */
    public record Unexpanded(List<Directive> directives, List<List<String>> lines) {}

    /** The indices of a directive's first and last line in {@link #text}. */
    record Span(int first, int last) {}

    /** Keywords that start a new directive even within a line, as in {@code url { path / status_code 200 }}. */
    private static final Set<String> INLINE = Patterns.keywords("""
            weight path status_code digest connect_port connect_timeout retry nb_get_retry delay_before_retry delay_loop lb_algo lb_kind lvs_sched
            lvs_method protocol persistence_timeout real_server url TCP_CHECK HTTP_GET SSL_GET""");

    /** The raw lines of the file, with includes expanded. */
    final List<String> text = new ArrayList<>();

    final Map<Directive, Span> spans = new HashMap<>();

    private final Draft draft;
    private final Optional<KeepalivedMacros> macros;

    private final List<Directive> topLevel = new ArrayList<>();
    private final Deque<Directive> openBlocks = new ArrayDeque<>();

    /** @param host the host's name, for expanding macros; null to leave macros unexpanded */
    KeepalivedReader(Draft draft, @Nullable String host) {
        this.draft = draft;
        this.macros = Optional.ofNullable(host).map(name -> new KeepalivedMacros(draft.remarks, name));
    }

    /**
     * Parses keepalived's file without expanding macros. Missing includes and unclosed blocks are tolerated, as in
     * keepalived.
     *
     * @throws UncheckedIOException if a file cannot be read or parsed
     */
    public static Unexpanded unexpanded(Path file) {
        KeepalivedReader reader = new KeepalivedReader(new Draft(), null);
        try {
            reader.read(file, reader.draft.files.lines(file), 0);
        } catch (IOException | InvalidInput | Unsupported failure) {
            throw new UncheckedIOException("cannot read " + failure.getMessage(), new IOException(failure));
        }
        return new Unexpanded(
                reader.topLevel,
                reader.text.stream().map(line -> words(line, true)).toList());
    }

    List<Directive> directives(Path file, List<String> lines) {
        read(file, lines, 0);
        if (!openBlocks.isEmpty()) {
            throw openBlocks.getFirst().unclosed();
        }
        return topLevel;
    }

    private void read(Path file, List<String> lines, int depth) {
        for (int i = 0; i < lines.size(); i++) {
            Line line = new Line(file, i + 1);
            StringBuilder joined = new StringBuilder(lines.get(i));
            text.add(lines.get(i));
            boolean isContinued = KeepalivedMacros.isContinued(lines.get(i));
            while (isContinued && i + 1 < lines.size()) {
                joined.setLength(joined.lastIndexOf("\\"));
                joined.append('\n').append(lines.get(++i));
                text.add(lines.get(i));
                isContinued = KeepalivedMacros.endsInBackslash(lines.get(i));
            }
            for (String expanded : macros.map(expander -> expander.expand(line, joined.toString()))
                    .orElse(List.of(joined.toString()))) {
                List<String> words = words(expanded, true);
                if (!words.isEmpty() && Patterns.matches(words.getFirst(), "include[rmwba]?")) {
                    include(new Directive(draft.remarks, line, words(expanded, false)), depth);
                } else {
                    parseLine(line, words);
                }
            }
        }
    }

    private void include(Directive include, int depth) {
        if (depth == InputFiles.MAX_DEPTH) {
            throw include.invalid("includes are nested too deeply; probably a file includes itself");
        }
        int index = text.size() - 1;
        Map<Path, List<String>> files = new LinkedHashMap<>();
        Runnable readFiles = () -> {
            InputFiles.glob(include.line.file(), include).stream()
                    .filter(file -> macros.isPresent() || Files.isRegularFile(file))
                    .forEach(file -> files.put(file, draft.files.readReferenced(file)));
            if (files.isEmpty()) {
                include.differs(Remarks.NO_MATCH);
            }
        };
        if (macros.isPresent()) {
            // Record any error instead of throwing it, so that the import continues.
            include.read(readFiles);
        } else if (include.words.size() > 1) { // keepalived ignores an include without a file name
            readFiles.run();
        }
        // Comment out the include directive, because its files are inlined below.
        if (!files.isEmpty() && (macros.isPresent() || include.words.size() == 2)) {
            text.set(index, "# The lines of: " + text.get(index).strip());
        }
        files.forEach((file, lines) -> read(file, lines, depth + 1));
    }

    private List<Directive> siblings() {
        return openBlocks.isEmpty() ? topLevel : openBlocks.getFirst().block;
    }

    private void parseLine(Line line, List<String> tokens) {
        List<String> words = new ArrayList<>();
        for (String token : tokens) {
            // Skip a "//" comment. A value such as //status in "path //status" is not a comment.
            if (token.equals("//") || (token.startsWith("//") && words.size() != 1)) {
                skipSlashComment(line, words, tokens.getLast());
                return;
            }
            boolean isBrace = token.equals("{") || token.equals("}");
            if (isBrace || (words.size() > 1 && INLINE.contains(words.getFirst()) && INLINE.contains(token))) {
                add(line, words);
            }
            if (isBrace) {
                readBrace(draft.remarks.dummy(line, token));
            } else {
                words.add(token);
            }
        }
        add(line, words);
    }

    /**
     * Skips a line that its author tried to comment out with "//". keepalived has no such comment syntax, so a "{" at
     * the end of the line still opens a block.
     */
    private void skipSlashComment(Line line, List<String> words, String lastToken) {
        Directive comment = draft.remarks.dummy(line, "//");
        comment.differs(
                "this is skipped as a comment, which keepalived does not know and only logs; begin comments with #");
        boolean opensBlock = !words.isEmpty() && lastToken.equals("{");
        add(line, words);
        if (opensBlock) {
            readBrace(draft.remarks.dummy(line, lastToken));
        }
    }

    private void add(Line line, List<String> words) {
        if (!words.isEmpty()) {
            draft.files.countDirective(line);
            Directive directive = new Directive(draft.remarks, line, words);
            siblings().add(directive);
            spans.put(directive, new Span(text.size() - 1, text.size() - 1));
            words.clear();
        }
    }

    private void readBrace(Directive brace) {
        if (brace.keyword().equals("{")) {
            if (siblings().isEmpty() || openBlocks.size() == InputFiles.MAX_DEPTH) {
                throw brace.invalid("this '{' has no keyword before it, or is nested too deeply");
            }
            openBlocks.push(siblings().getLast());
        } else if (openBlocks.isEmpty()) {
            brace.differs(
                    "this brace is unmatched, and keepalived ignores it; check whether a block above ends too early");
        } else {
            spans.computeIfPresent(openBlocks.pop(), (_, span) -> new Span(span.first(), text.size() - 1));
        }
    }

    /** Splits a line or a script command into words. Outside quotes, # or ! starts a comment anywhere. */
    public static List<String> words(String line, boolean splitsBraces) {
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        char quote = 0;
        for (int i = 0; i < line.length() && (quote != 0 || "#!".indexOf(line.charAt(i)) < 0); i++) {
            char next = line.charAt(i);
            boolean isBrace = splitsBraces && (next == '{' || next == '}');
            // An unmatched apostrophe, as in a password, does not start a quoted string.
            boolean opensQuote = quote == 0 && (next == '"' || (next == '\'' && line.indexOf(next, i + 1) > 0));
            if (next == quote || opensQuote) {
                quote = quote == 0 ? next : 0;
            } else if (next == '\\' && quote != 0 && i + 1 < line.length() && line.charAt(i + 1) == quote) {
                word.append(line.charAt(++i));
            } else if (quote == 0 && (Character.isWhitespace(next) || isBrace)) {
                words.add(word.toString());
                words.add(isBrace ? String.valueOf(next) : "");
                word.setLength(0);
            } else {
                word.append(next);
            }
        }
        words.add(word.toString());
        words.removeIf(String::isEmpty);
        return words;
    }
}
