// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The tests selected on the command line. Each name has the form {@code Class}, {@code Class$Nested} or {@code
 * Class#method+method}. It may include a package and the wildcards "*" and "?". A name that starts with "!" excludes
 * the matching tests.
 *
 * @param included the names of the tests to run. An empty list selects all tests
 */
record Selection(List<Name> included, List<Name> excluded) {

    /** Parses a comma-separated list of names. */
    static Selection parse(String names) {
        List<String> words = Stream.of(names.split(","))
                .map(String::strip)
                .filter(word -> !word.isEmpty())
                .flatMap(Selection::splitMethods)
                .toList();
        return new Selection(
                words.stream()
                        .filter(word -> !word.startsWith("!"))
                        .map(Name::parse)
                        .toList(),
                words.stream()
                        .filter(word -> word.startsWith("!"))
                        .map(word -> Name.parse(word.substring(1)))
                        .toList());
    }

    /** Splits "Class#a+b" into "Class#a" and "Class#b", so that each unknown method can be reported. */
    private static Stream<String> splitMethods(String name) {
        String prefix = name.substring(0, name.indexOf('#') + 1);
        return Stream.of(name.substring(prefix.length()).split("\\+")).map(method -> prefix + method);
    }

    /** Whether a top-level class or one of its nested classes may contain a selected test. */
    boolean mayInclude(String className) {
        return included.isEmpty()
                || included.stream()
                        .anyMatch(name -> name.topLevelClass.matcher(className).matches());
    }

    boolean includes(String className, String method) {
        return (included.isEmpty() || included.stream().anyMatch(name -> name.matches(className, method)))
                && excluded.stream().noneMatch(name -> name.matches(className, method));
    }

    record Name(String text, Pattern topLevelClass, Pattern testClass, Pattern method) {

        static Name parse(String text) {
            String[] parts = text.split("#", 2);
            String type = parts[0].replaceFirst("\\.java$", "").replace('/', '.');
            return new Name(
                    text,
                    classes(type.replaceFirst("\\$.*", "")),
                    classes(type),
                    Pattern.compile(regex(parts.length == 2 ? parts[1] : "")));
        }

        boolean matches(String className, String methodName) {
            return testClass.matcher(className).matches()
                    && method.matcher(methodName).matches();
        }

        /** Returns a regex for the classes that match the glob in any package. It also matches their nested classes. */
        private static Pattern classes(String glob) {
            return Pattern.compile("(.*\\.)?" + regex(glob) + "(\\$.*)?");
        }

        /** Converts a glob to a regular expression. Only ** matches across packages. An empty glob matches any name. */
        private static String regex(String glob) {
            return Pattern.compile("\\*\\*\\.?|\\W")
                    .matcher(glob.isEmpty() ? "*" : glob)
                    .replaceAll(special -> switch (special.group()) {
                        case "**." -> "(.*[.])?";
                        case "**" -> ".*";
                        case "*" -> "[^.]*";
                        case "?" -> ".";
                        default -> "\\\\$0";
                    });
        }
    }
}
