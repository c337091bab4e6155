// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import java.util.Optional;

/**
 * A report from a {@link Worker}. The worker prints it as one line, among the output of the tests.
 *
 * @param text a description for people, such as the test's name
 */
record Event(Kind kind, String text) {

    private static final String MARKER = "[weir test] ";

    enum Kind {
        PASSED,
        FAILED,
        SKIPPED,
        /** A test name from the command line has matched at least one test. The event's text holds that name. */
        MATCHED,
        /** All tests of the class have run. */
        FINISHED
    }

    /** Finds the event in a line. The line can begin with other output, if a test printed no final line break. */
    static Optional<Event> find(String line) {
        for (Kind kind : Kind.values()) {
            String prefix = MARKER + kind + " ";
            int start = line.indexOf(prefix);
            if (start >= 0) {
                return Optional.of(new Event(kind, line.substring(start + prefix.length())));
            }
        }
        return Optional.empty();
    }

    /** Removes the event marker, so that the text cannot be mistaken for an event. */
    static String quote(String text) {
        return text.replace(MARKER, "");
    }

    String line() {
        return MARKER + kind + " " + quote(text).replaceAll("\\s+", " ");
    }
}
