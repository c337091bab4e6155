// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Parses nginx's files into directives, and replaces each {@code include} with the included directives.
 *
 * @param main the top-level file. nginx resolves relative includes against its directory, even in nested files.
 */
record NginxReader(Draft draft, Path main) {

    List<Directive> directives(List<String> lines) {
        List<Directive> directives = new ArrayList<>();
        new Parser(main, lines).block(directives, 0, Optional.empty());
        return directives;
    }

    private void include(Directive include, List<Directive> out, int depth, Optional<Directive> parent) {
        List<Path> files = InputFiles.glob(main, include);
        if (files.isEmpty()
                && parent.filter(block -> block.is("server|geo|map")).isPresent()) {
            include.breaks(
                    "no file on this host matches, and such files may contain access rules; import on the host that has them, or remove this line");
        } else if (files.isEmpty() && !include.word(1).contains("modules")) {
            include.differs(Remarks.NO_MATCH);
        }
        files.forEach(
                file -> new Parser(file, draft.files.readReferenced(file)).block(out, depth + 1, Optional.empty()));
    }

    private final class Parser {

        private final Path file;
        private final String text;
        private int pos;
        private int line = 1;
        /** Whether the reader is inside an http block. Weir does not import these blocks, and skips their includes. */
        private boolean isInHttp;

        Parser(Path file, List<String> lines) {
            this.file = file;
            this.text = String.join("\n", lines);
        }

        /** Reads the directives of a block. {@code parent} is the directive that opened it; empty at the top level. */
        void block(List<Directive> out, int depth, Optional<Directive> parent) {
            if (depth > InputFiles.MAX_DEPTH) {
                throw error("blocks and includes are nested too deeply; does a file include itself?");
            }
            while (skipBlanks() && text.charAt(pos) != '}') {
                Directive directive = directive();
                if (next() == '{') {
                    body(directive, depth);
                } else if (directive.is("include") && !isInHttp) {
                    directive.read(() -> include(directive, out, depth, parent));
                    continue;
                }
                out.add(directive);
            }
            if (pos == text.length() && parent.isPresent()) {
                throw parent.get().unclosed();
            }
            if (pos < text.length() && parent.isEmpty()) {
                throw error("unmatched '}'");
            }
            pos = Math.min(pos + 1, text.length());
        }

        private void body(Directive directive, int depth) {
            if (directive.keyword().endsWith("_by_lua_block")) {
                for (int braces = 1; braces > 0 && pos < text.length(); ) {
                    char next = next();
                    braces += (next == '{' ? 1 : 0) - (next == '}' ? 1 : 0);
                }
                return;
            }
            boolean wasInHttp = isInHttp;
            isInHttp |= directive.is("http");
            block(directive.block, depth + 1, Optional.of(directive));
            isInHttp = wasInHttp;
        }

        private Directive directive() {
            Line start = new Line(file, line);
            draft.files.countDirective(start);
            List<String> words = new ArrayList<>();
            while (skipBlanks() && ";{}".indexOf(text.charAt(pos)) < 0) {
                words.add(word());
            }
            if (words.isEmpty()) {
                throw error("this '" + text.charAt(pos) + "' has no directive before it");
            }
            if (pos == text.length() || text.charAt(pos) == '}') {
                throw new InvalidInput(start, "'" + words.getFirst() + "' does not end with a ';'");
            }
            return new Directive(draft.remarks, start, words);
        }

        private String word() {
            Line start = new Line(file, line);
            char quote = text.charAt(pos) == '"' || text.charAt(pos) == '\'' ? next() : 0;
            StringBuilder word = new StringBuilder();
            while (pos < text.length() && (quote != 0 ? text.charAt(pos) != quote : !endsWord())) {
                char next = next();
                int escape = next == '\\' && pos < text.length() ? "\"'\\trn".indexOf(text.charAt(pos)) : -1;
                word.append(escape < 0 ? next : "\"'\\\t\r\n".charAt(escape));
                pos += escape < 0 ? 0 : 1;
            }
            if (quote != 0 && pos++ == text.length()) {
                throw new InvalidInput(start, "a quote is not closed");
            }
            return word.toString();
        }

        /** The brace in a variable such as <code>${name}</code> does not end a word. */
        private boolean endsWord() {
            char next = text.charAt(pos);
            return Character.isWhitespace(next) || next == ';' || (next == '{' && text.charAt(pos - 1) != '$');
        }

        /** Skips blanks and comments. Returns false at the end of the text. */
        private boolean skipBlanks() {
            boolean isComment = false;
            while (pos < text.length()
                    && (isComment || text.charAt(pos) == '#' || Character.isWhitespace(text.charAt(pos)))) {
                char next = next();
                isComment = next != '\n' && (isComment || next == '#');
            }
            return pos < text.length();
        }

        private char next() {
            line += text.charAt(pos) == '\n' ? 1 : 0;
            return text.charAt(pos++);
        }

        private InvalidInput error(String cause) {
            return new InvalidInput(new Line(file, line), cause);
        }
    }

    /** Parses a time such as {@code 1h30m}. In nginx, a number without a unit is in seconds. */
    static long millis(Directive origin, String time) {
        if (!time.matches("([0-9]{1,9}(ms|[smhdwMy]) ?){0,7}[0-9]{1,9}(ms|[smhdwMy])?")) {
            throw origin.invalid("'" + time + "' is not a valid time; the units are ms, s, m, h, d, w, M and y");
        }
        Map<String, Long> seconds =
                Map.of("m", 60L, "h", 3600L, "d", 86_400L, "w", 604_800L, "M", 2_592_000L, "y", 31_536_000L);
        long millis = 0;
        Matcher part = Pattern.compile("([0-9]+)([a-zM]*)").matcher(time);
        while (part.find()) {
            long amount = Long.parseLong(part.group(1)) * seconds.getOrDefault(part.group(2), 1L);
            millis += part.group(2).equals("ms") ? amount : 1000 * Math.min(Integer.MAX_VALUE, amount);
        }
        return millis;
    }
}
