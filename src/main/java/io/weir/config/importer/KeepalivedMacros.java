// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Implements keepalived's preprocessor: host conditions, parameters, and the ~SEQ and ~LST loops. */
final class KeepalivedMacros {

    private static final Pattern DEFINITION = Pattern.compile("\\$([A-Za-z_]\\w*)=\\s*(.*)", Pattern.DOTALL);
    private static final Pattern PARAMETER = Pattern.compile("\\$(?:\\{(\\w+)}|(\\w+)(?=\\s|$))");
    private static final Pattern CONDITION = Pattern.compile("@(\\^?)(\\S+)\\s*(.*)", Pattern.DOTALL);
    private static final Pattern LOOP = Pattern.compile("~(SEQx?|LST)\\(([^)]*)\\)\\s*(.*)", Pattern.DOTALL);
    /** The maximum size of the expanded text. Without it, macros that refer to each other would expand forever. */
    private static final int MAX_CHARACTERS = 16 << 20;

    private final Remarks remarks;
    private final String host;
    private final Map<String, String> parameters = new HashMap<>();
    private long expandedChars;

    KeepalivedMacros(Remarks remarks, String host) {
        this.remarks = remarks;
        this.host = host.replaceFirst("\\..*", "");
        parameters.put("_INSTANCE", this.host);
    }

    static boolean isContinued(String text) {
        return endsInBackslash(text)
                && text.contains("=")
                && text.stripLeading().matches("(?s)[$@].*");
    }

    /**
     * Whether a line ends in a backslash. A backslash in a comment does not count, because that byte may really be the
     * second half of a Shift JIS or GBK character.
     */
    static boolean endsInBackslash(String text) {
        return text.stripTrailing().endsWith("\\")
                && KeepalivedReader.words(text + " .", false).contains(".");
    }

    List<String> expand(Line line, String text) {
        if (text.indexOf('$') < 0 && text.indexOf('@') < 0 && text.indexOf('~') < 0) {
            return List.of(text);
        }
        parameters.put("_PWD", String.valueOf(line.file().toAbsolutePath().getParent()));
        List<String> lines = new ArrayList<>();
        expand(line, text.strip(), lines, 0);
        return lines;
    }

    private void expand(Line line, String text, List<String> lines, int depth) {
        countExpansion(line, text, depth);
        Matcher condition = CONDITION.matcher(text);
        Matcher definition = DEFINITION.matcher(text);
        Matcher loop = LOOP.matcher(text);
        if (condition.matches()) {
            remarks.dummy(line, "@" + condition.group(2))
                    .differs("the file was read as on the host " + host + "; import it on each host");
            if (condition.group(2).equals(host) == condition.group(1).isEmpty()) {
                expand(line, condition.group(3), lines, depth + 1);
            }
        } else if (definition.matches()) {
            parameters.put(definition.group(1), definition.group(2));
        } else if (loop.matches()) {
            Directive header = remarks.dummy(line, "~" + loop.group(1));
            expandLoop(header, loop.group(2), () -> expand(line, loop.group(3), lines, depth + 1));
        } else {
            String replaced = PARAMETER.matcher(text).replaceAll(ref -> {
                String value =
                        parameters.getOrDefault(Objects.requireNonNullElse(ref.group(1), ref.group(2)), ref.group());
                countExpansion(line, value, depth);
                return Matcher.quoteReplacement(value);
            });
            if (replaced.equals(text)) {
                lines.add(text);
            } else {
                replaced.lines().forEach(inner -> expand(line, inner.strip(), lines, depth + 1));
            }
        }
    }

    private void countExpansion(Line line, String text, int depth) {
        expandedChars += text.length() + 16L;
        if (depth > InputFiles.MAX_DEPTH || expandedChars > MAX_CHARACTERS) {
            throw new InvalidInput(line, "its parameters and sequences expand without end, or to more than 16 MiB");
        }
    }

    private void expandLoop(Directive loop, String arguments, Runnable body) {
        // A keepalived loop with several variables uses braces, as in ~LST({a, b}, {1, 2}, {3, 4}).
        boolean hasRows = arguments.strip().startsWith("{");
        List<List<String>> rows = Stream.of(arguments.strip().split(hasRows ? "}\\s*,?" : ",", hasRows ? 0 : -1))
                .map(row -> Stream.of(row.replace("{", "").split(",", -1))
                        .map(String::strip)
                        .toList())
                .toList();
        if (rows.size() < 2) {
            throw loop.invalid(loop.keyword() + " needs a variable and a value");
        }
        if (loop.keyword().equals("~LST")) {
            for (List<String> row : rows.subList(1, rows.size())) {
                for (int i = 0; i < rows.getFirst().size(); i++) {
                    parameters.put(rows.getFirst().get(i), i < row.size() ? row.get(i) : "");
                }
                body.run();
            }
            return;
        }
        List<Integer> numbers =
                rows.stream().skip(1).map(row -> integer(loop, row.getFirst())).toList();
        long last = numbers.getLast();
        long first = numbers.size() > 1 ? numbers.getFirst() : Long.signum(last);
        long direction = last < first ? -1 : 1;
        long step = numbers.size() > 2 ? numbers.get(1) : direction;
        for (long value = first; step < 0 ? value >= last : value <= last; value += step) {
            parameters.put(rows.getFirst().getFirst(), Long.toString(value, loop.is("~SEQx") ? 16 : 10));
            body.run();
        }
    }

    private int integer(Directive loop, String text) {
        try {
            return Integer.decode(parameters.getOrDefault(text.replaceAll("[${}]", ""), text));
        } catch (NumberFormatException invalid) {
            throw loop.invalid("'" + text + "' is not a number");
        }
    }
}
