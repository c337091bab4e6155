package io.weir.failover;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Builds the command lines of the test client and the test server. These programs simulate separate hosts, so other
 * processes must not delay them. They therefore run at a raised priority; only keepalived has a higher one. Each
 * program gets its own JVM, because a JVM pause stops all threads.
 */
final class Ahead {

    /**
     * A script that raises the priority of the whole process session. With autogroup scheduling, {@code nice} only
     * ranks a process within its own session (sched(7)).
     */
    private static final String AHEAD_OF_OTHER_SESSIONS =
            "if [ -e /proc/self/autogroup ]; then echo -10 >/proc/self/autogroup; fi; exec \"$@\"";

    private Ahead() {}

    /** Returns the command line that runs a Java class in a new JVM with a raised scheduling priority. */
    static List<String> java(Class<?> program, String... arguments) {
        List<String> words =
                new ArrayList<>(List.of("setsid", "nice", "-n", "-10", "sh", "-c", AHEAD_OF_OTHER_SESSIONS, "sh"));
        // Tests are too short to benefit from the C2 compiler, so only benchmarks use C2.
        String compilers = "-XX:TieredStopAtLevel=" + (Boolean.getBoolean("weir.quickStart") ? 1 : 4);
        words.addAll(program(compilers, "256m", program));
        words.addAll(List.of(arguments));
        return words;
    }

    /** Returns the command line that runs a Java class in a new JVM with normal priority. */
    static List<String> program(String option, String heap, Class<?> program) {
        return List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                option,
                "-XX:+UseSerialGC",
                "-Xms" + heap,
                "-Xmx" + heap,
                "-cp",
                System.getProperty("java.class.path"),
                program.getName());
    }
}
