// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import io.weir.runner.Event.Kind;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Collects the results of a test run, and prints its progress and summary. This class is thread-safe. */
final class Report {

    private static final int SLOWEST_CLASSES = 5;

    private final PrintStream out;
    private final Path logs;
    private final long startNanos = System.nanoTime();
    private final Map<Class<?>, Duration> runningSince = new LinkedHashMap<>();
    private final Map<Class<?>, Duration> durations = new HashMap<>();
    private final Set<Class<?>> failedClasses = new LinkedHashSet<>();
    private final Set<String> unmatchedNames = new LinkedHashSet<>();
    private final List<Event> results = new ArrayList<>();

    /** @param logs the directory for the output of each class */
    Report(PrintStream out, Path logs, Selection selection) {
        this.out = out;
        this.logs = logs;
        selection.included().forEach(name -> unmatchedNames.add(name.text()));
    }

    Path logFile(Class<?> type) {
        return logs.resolve(type.getName() + ".txt");
    }

    synchronized void started(Class<?> type) {
        runningSince.put(type, elapsed());
    }

    synchronized void add(Class<?> type, Event result) {
        if (result.kind() == Kind.MATCHED) {
            unmatchedNames.remove(result.text());
            return;
        }
        results.add(result);
        if (result.kind() == Kind.FAILED) {
            failedClasses.add(type);
            out.println("weir: FAILED " + result.text() + "; see " + logFile(type));
        }
    }

    synchronized void finished(Class<?> type) {
        durations.put(type, elapsed().minus(runningSince.remove(type)));
    }

    synchronized void printProgress(int classes) {
        out.printf(
                "weir: %s %d of %d classes finished, %d tests passed, %d failed; running %s%n",
                elapsedText(),
                durations.size(),
                classes,
                count(Kind.PASSED),
                count(Kind.FAILED),
                runningSince.keySet().stream().map(Class::getSimpleName).collect(Collectors.joining(" ")));
    }

    /** Prints the output of the failed classes and then the counts. Returns whether the run succeeded. */
    synchronized boolean printSummary(boolean allowSkipped) throws IOException {
        for (Class<?> type : failedClasses) {
            out.println("---- output of " + type.getName());
            Files.readAllLines(logFile(type)).stream()
                    .filter(line -> !line.startsWith(Kind.PASSED + " "))
                    .forEach(out::println);
            out.println("---- end of the output of " + type.getName());
        }
        results.stream()
                .filter(result -> result.kind() != Kind.PASSED)
                .forEach(result -> out.println("weir: " + result.kind() + " " + result.text()));
        boolean hasForbiddenSkips = !allowSkipped && count(Kind.SKIPPED) > 0;
        if (hasForbiddenSkips) {
            out.println("weir: tests were skipped, which CI does not allow; the reasons are above");
        }
        for (String name : unmatchedNames) {
            out.println("weir: no test ran for '" + name + "': check the name, add --slow, or remove --quick");
        }
        if (results.isEmpty()) {
            out.println("weir: no test ran");
        } else {
            out.println("weir: took " + elapsedText() + "; slowest: " + slowest());
            out.println("weir: the output of each class is in " + logs);
        }
        out.printf("%d passed, %d failed, %d skipped%n", count(Kind.PASSED), count(Kind.FAILED), count(Kind.SKIPPED));
        return !results.isEmpty() && failedClasses.isEmpty() && unmatchedNames.isEmpty() && !hasForbiddenSkips;
    }

    private String slowest() {
        return durations.entrySet().stream()
                .sorted(Map.Entry.<Class<?>, Duration>comparingByValue().reversed())
                .limit(SLOWEST_CLASSES)
                .map(entry ->
                        entry.getKey().getSimpleName() + " " + entry.getValue().toSeconds() + " s")
                .collect(Collectors.joining(", "));
    }

    private long count(Kind kind) {
        return results.stream().filter(result -> result.kind() == kind).count();
    }

    private String elapsedText() {
        Duration elapsed = elapsed();
        return "%d:%02d".formatted(elapsed.toMinutes(), elapsed.toSecondsPart());
    }

    private Duration elapsed() {
        return Duration.ofNanos(System.nanoTime() - startNanos);
    }
}
