// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Parses an HAProxy file into sections of directives. Quotes, escapes, variables and conditional blocks are handled as
 * in chapter 2 of the HAProxy manual.
 */
final class HaproxyReader {

    private static final Set<String> SECTIONS = Patterns.keywords("""
            global defaults frontend backend listen resolvers peers userlist mailers cache program ring http-errors log-forward fcgi-app
            crt-store traces log-profile acme""");
    private static final Pattern VARIABLE = Pattern.compile(
            "\\$(?:(?<bare>[A-Za-z_]\\w*)|\\{(?<name>\\.?\\w+)(?<words>\\[\\*])?(?:-(?<fallback>[^}]*))?})");
    private static final Pattern PREDICATE =
            Pattern.compile("(?<not>!?)\\s*(?<name>\\w+)(?:\\((?<arguments>[^()]*)\\))?");
    /** The import ignores these directives, so they may refer to environment variables that are not set. */
    private static final Set<String> IGNORED =
            Patterns.keywords("log log-format stats user group chroot pidfile description node");

    private static final Map<String, Integer> ADDRESS_INDEX =
            Map.of("bind", 1, "source", 1, "server", 2, "server-template", 3);
    private static final Map<String, Integer> MILLIS_PER_UNIT =
            Map.of("", 1, "ms", 1, "s", 1000, "m", 60_000, "h", 3_600_000, "d", 86_400_000);

    private enum Branch {
        TAKEN,
        NOT_YET,
        SKIPPED
    }

    private final Draft draft;
    private final Function<String, Optional<String>> environment;
    private final Map<String, String> variables = new HashMap<>();
    private final Deque<Branch> branches = new ArrayDeque<>();
    private final List<String> unset = new ArrayList<>();

    HaproxyReader(Draft draft, Function<String, Optional<String>> environment) {
        this.draft = draft;
        this.environment = environment;
    }

    List<Directive> sections(Path file, List<String> lines) {
        List<Directive> sections = new ArrayList<>();
        for (int i = 0; i < lines.size(); i++) {
            Line line = new Line(file, i + 1);
            if (!Patterns.matches(lines.get(i), "(?s)\\s*(#.*)?")) {
                draft.files.countDirective(line);
            }
            try {
                List<String> words = tokenize(line, lines.get(i));
                if (!words.isEmpty()) {
                    add(new Directive(draft.remarks, line, words), sections);
                }
            } catch (InvalidInput error) {
                draft.remarks.addError(error);
            }
        }
        if (!branches.isEmpty()) {
            throw new InvalidInput(new Line(file, lines.size()), "an .if has no .endif");
        }
        return sections;
    }

    private void add(Directive directive, List<Directive> sections) {
        if (directive.is("\\.(if|elif|else|endif)")) {
            branch(directive);
        } else if (branches.contains(Branch.NOT_YET)
                || branches.contains(Branch.SKIPPED)
                || directive.is("\\.(diag|notice|warning)")) {
            directive.ignore();
        } else if (directive.keyword().equals(".alert")) {
            throw directive.invalid("the file raises an alert: " + String.join(" ", directive.from(1)));
        } else if (SECTIONS.contains(directive.keyword())) {
            sections.add(directive);
        } else if (sections.isEmpty()) {
            throw directive.invalid("'" + directive.keyword() + "' comes before the first section");
        } else if (!unset.isEmpty() && !IGNORED.contains(directive.keyword())) {
            directive.breaks("it is left out, because the variable " + unset.getFirst()
                    + " is not set; set it as for HAProxy, and import again");
        } else if (directive.is("setenv")
                || (directive.is("presetenv") && value(directive.word(1)).isEmpty())) {
            variables.put(directive.word(1), directive.word(2));
        } else {
            sections.getLast().block.add(directive);
        }
    }

    private Optional<String> value(String variable) {
        return Optional.ofNullable(variables.get(variable)).or(() -> environment.apply(variable));
    }

    private void branch(Directive directive) {
        if (!directive.keyword().equals(".if") && branches.isEmpty()) {
            throw directive.invalid(directive.keyword() + " has no .if");
        }
        Branch previous = directive.keyword().equals(".if") ? Branch.NOT_YET : branches.pop();
        if (!directive.is("\\.endif")) {
            boolean isTaken = previous == Branch.NOT_YET && (directive.is("\\.else") || evaluate(directive));
            Branch otherwise = previous == Branch.NOT_YET ? Branch.NOT_YET : Branch.SKIPPED;
            branches.push(isTaken ? Branch.TAKEN : otherwise);
        }
    }

    private boolean evaluate(Directive condition) {
        return Stream.of(String.join(" ", condition.from(1)).split("\\|\\|"))
                .anyMatch(clause -> Stream.of(clause.split("&&")).allMatch(term -> evaluate(condition, term.strip())));
    }

    private boolean evaluate(Directive condition, String term) {
        Matcher parts = PREDICATE.matcher(term);
        String name = parts.matches() ? parts.group("name") : term;
        String[] arguments = parts.matches()
                ? (Objects.toString(parts.group("arguments"), "") + ",").split(",", -1)
                : new String[] {"", ""};
        boolean isTrue = switch (name) {
            case "defined" -> {
                if (value(arguments[0]).isEmpty()) {
                    unset.add(arguments[0]);
                }
                yield value(arguments[0]).isPresent();
            }
            case "streq" -> arguments[0].equals(arguments[1]);
            case "strneq" -> !arguments[0].equals(arguments[1]);
            case "version_before", "0", "" -> false;
            case "version_atleast", "feature", "1" -> true;
            default -> {
                condition.breaks(
                        "the importer cannot evaluate this condition, and assumes that it is true; keep only the lines that apply");
                yield true;
            }
        };
        if (!unset.isEmpty()) {
            condition.breaks(
                    "the variable " + unset.getFirst()
                            + " is not set here; if HAProxy has it, set it and import again, else keep only the lines that apply");
        } else if (name.matches("version_.*|feature")) {
            condition.differs("this condition is evaluated as in the newest HAProxy with all features");
        }
        return isTrue != term.startsWith("!");
    }

    private List<String> tokenize(Line line, String text) {
        unset.clear();
        List<String> words = new ArrayList<>();
        StringBuilder word = new StringBuilder();
        boolean isInWord = false;
        char quote = 0;
        int pos = 0;
        while (pos < text.length() && (quote != 0 || text.charAt(pos) != '#')) {
            char next = text.charAt(pos++);
            if (quote == 0 && (next == ' ' || next == '\t')) {
                if (isInWord) {
                    words.add(word.toString());
                }
                word.setLength(0);
            } else if (next == quote || (quote == 0 && (next == '"' || next == '\''))) {
                quote = quote == 0 ? next : 0;
            } else if (next == '\\' && quote != '\'') {
                pos = unescape(text, pos, word);
            } else if (next == '$' && (quote == '"' || (quote == 0 && isAddress(words)))) {
                pos = expandVariable(text, pos - 1, word, words);
            } else {
                word.append(next);
            }
            isInWord = quote != 0 || (next != ' ' && next != '\t');
        }
        if (quote != 0) {
            throw new InvalidInput(line, "a quote is not closed");
        }
        if (isInWord) {
            words.add(word.toString());
        }
        return words;
    }

    /** Whether the next word of a configuration line is an address, given the words read so far. */
    private static boolean isAddress(List<String> words) {
        return !words.isEmpty() && words.size() == ADDRESS_INDEX.getOrDefault(words.getFirst(), 0);
    }

    private static int unescape(String text, int pos, StringBuilder word) {
        int index = pos < text.length() ? " #\\'\"$rnt".indexOf(text.charAt(pos)) : -1;
        if (index >= 0) {
            word.append(" #\\'\"$\r\n\t".charAt(index));
            return pos + 1;
        }
        if (pos + 3 <= text.length() && text.substring(pos, pos + 3).matches("x\\p{XDigit}{2}")) {
            word.append((char) HexFormat.fromHexDigits(text, pos + 1, pos + 3));
            return pos + 3;
        }
        word.append('\\');
        return pos;
    }

    private int expandVariable(String text, int pos, StringBuilder word, List<String> words) {
        Matcher variable = VARIABLE.matcher(text).region(pos, text.length());
        if (!variable.lookingAt()) {
            word.append('$');
            return pos + 1;
        }
        String name = Objects.requireNonNullElse(variable.group("bare"), variable.group("name"));
        Optional<String> value = value(name).or(() -> Optional.ofNullable(variable.group("fallback")));
        if (value.isEmpty()) {
            unset.add(name);
        }
        String[] parts = variable.group("words") == null
                ? new String[] {value.orElse("")}
                : value.orElse("").strip().split("\\s+");
        for (int i = 0; i < parts.length; i++) {
            if (i > 0) {
                words.add(word.toString());
                word.setLength(0);
            }
            word.append(parts[i]);
        }
        return variable.end();
    }

    /** In HAProxy, a time without a unit is in milliseconds. */
    static long millis(Directive origin, String time) {
        String unit = Patterns.remove(time, "^[0-9]{1,12}");
        Integer factor = MILLIS_PER_UNIT.get(unit);
        if ((factor == null && !unit.equals("us")) || unit.equals(time)) {
            throw origin.invalid("'" + time + "' is not a valid time; the units are us, ms, s, m, h and d");
        }
        long number = Long.parseLong(time.substring(0, time.length() - unit.length()));
        return factor == null ? Math.ceilDiv(number, 1000) : number * factor;
    }
}
