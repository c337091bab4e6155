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
final class JvmCommands {

    /**
     * A shell wrapper that raises the CPU priority of a command's whole session. With autogroup scheduling,
     * {@code nice} only ranks processes within one session; see sched(7).
     */
    private static final String RAISE_AUTOGROUP_PRIORITY =
            "if [ -e /proc/self/autogroup ]; then echo -10 >/proc/self/autogroup; fi; exec \"$@\"";

    private JvmCommands() {}

    /** Returns the command line that runs a Java class in a new JVM with a raised scheduling priority. */
    static List<String> highPriority(Class<?> mainClass, String... arguments) {
        List<String> command =
                new ArrayList<>(List.of("setsid", "nice", "-n", "-10", "sh", "-c", RAISE_AUTOGROUP_PRIORITY, "sh"));
        // Benchmarks use full JIT optimization (level 4). Tests are too short to benefit, so they use level 1.
        String jitOption = "-XX:TieredStopAtLevel=" + (Boolean.getBoolean("weir.quickStart") ? 1 : 4);
        command.addAll(normalPriority(jitOption, "256m", mainClass));
        command.addAll(List.of(arguments));
        return command;
    }

    /** Returns the command line that runs a Java class in a new JVM with normal priority. */
    static List<String> normalPriority(String option, String heap, Class<?> mainClass) {
        return List.of(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                option,
                "-XX:+UseSerialGC",
                "-Xms" + heap,
                "-Xmx" + heap,
                "-cp",
                System.getProperty("java.class.path"),
                mainClass.getName());
    }
}
