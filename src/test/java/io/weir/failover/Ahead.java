package io.weir.failover;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Builds the command lines of the test client and the test server.
 *
 * <p>Both programs run at a raised priority, second only to keepalived, so that other processes do not delay them. Each
 * gets its own JVM, so that a JVM pause in one does not stop the other.
 */
final class Ahead {

    /**
     * A shell script that raises the scheduling priority of its autogroup, and then runs a command. {@code nice} alone
     * is not enough, because it has no effect between autogroups. See sched(7).
     */
    private static final String AHEAD_OF_OTHER_SESSIONS =
            "if [ -e /proc/self/autogroup ]; then echo -10 >/proc/self/autogroup; fi; exec \"$@\"";

    private Ahead() {}

    /** Returns the command line that runs a Java class in a new JVM with a raised scheduling priority. */
    static List<String> java(Class<?> program, String... arguments) {
        List<String> words =
                new ArrayList<>(List.of("setsid", "nice", "-n", "-10", "sh", "-c", AHEAD_OF_OTHER_SESSIONS, "sh"));
        // Turn off the C2 JIT compiler (level 4) in tests, which are too short to benefit. Benchmarks keep it on.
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
