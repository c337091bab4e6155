// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import io.weir.runner.Event.Kind;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.platform.commons.util.ExceptionUtils;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.support.descriptor.MethodSource;
import org.junit.platform.launcher.Launcher;
import org.junit.platform.launcher.PostDiscoveryFilter;
import org.junit.platform.launcher.TagFilter;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;

/**
 * Runs test classes in this JVM, and prints an {@link Event} for each result. The arguments are the class names.
 * Without arguments, the worker reads one class name per line from file descriptor 3. The exit code is 0 if at least
 * one test passed and none failed.
 *
 * <p>The system property {@code weir.tests} holds a {@link Selection}. The property {@code weir.excluded} lists the
 * JUnit tags to skip, separated by commas.
 */
public final class Worker implements TestExecutionListener {

    private static final int MAX_REASON_LENGTH = 1000;

    private final PrintStream out = System.out; // some tests replace System.out
    private final Launcher launcher = LauncherFactory.create();
    private final Selection selection = Selection.parse(System.getProperty("weir.tests", ""));
    private final String excludedTags = System.getProperty("weir.excluded", "");
    private final Map<TestIdentifier, Long> startNanos = new HashMap<>();
    private final Set<Selection.Name> matchedNames = new HashSet<>();
    private TestPlan plan;
    private boolean anyPassed;
    private boolean anyFailed;

    private Worker() {}

    public static void main(String[] classes) {
        int exitCode = 1;
        try (Stream<String> names = classes.length > 0 ? Stream.of(classes) : Files.lines(Path.of("/dev/fd/3"))) {
            Worker worker = new Worker();
            names.forEach(worker::run);
            exitCode = worker.anyPassed && !worker.anyFailed ? 0 : 1;
        } catch (IOException | RuntimeException | Error fatal) {
            fatal.printStackTrace();
        } finally {
            System.exit(exitCode); // threads that a test has left running must not keep the JVM alive
        }
    }

    private void run(String className) {
        LauncherDiscoveryRequestBuilder request = LauncherDiscoveryRequestBuilder.request()
                .selectors(selectClass(className))
                // Fail if JUnit finds a test that it cannot run, such as a private method. By default, JUnit only logs
                // a warning.
                .configurationParameter("junit.platform.discovery.issue.severity.critical", "WARNING")
                .filters((PostDiscoveryFilter) test -> FilterResult.includedIf(isSelected(test)));
        if (!excludedTags.isEmpty()) {
            request.filters(TagFilter.excludeTags(excludedTags.split(",")));
        }
        launcher.execute(request.build(), this);
        report(Kind.FINISHED, className);
        if (out.checkError()) {
            throw new IllegalStateException("cannot report results: System.out was closed during " + className);
        }
    }

    private boolean isSelected(TestDescriptor test) {
        return !(test.getSource().orElse(null) instanceof MethodSource method)
                || selection.includes(method.getClassName(), method.getMethodName());
    }

    @Override
    public void testPlanExecutionStarted(TestPlan started) {
        plan = started;
        plan.getRoots().forEach(this::reportMatchedNames);
    }

    /** Handles tests that JUnit discovers only at run time, such as the methods of a parameterized class. */
    @Override
    public void dynamicTestRegistered(TestIdentifier test) {
        reportMatchedNames(test);
    }

    private void reportMatchedNames(TestIdentifier test) {
        if (test.getSource().orElse(null) instanceof MethodSource method) {
            for (Selection.Name name : selection.included()) {
                if (name.matches(method.getClassName(), method.getMethodName()) && matchedNames.add(name)) {
                    report(Kind.MATCHED, name.text());
                }
            }
        }
        plan.getChildren(test).forEach(this::reportMatchedNames);
    }

    @Override
    public void executionStarted(TestIdentifier test) {
        startNanos.put(test, System.nanoTime());
    }

    @Override
    public void executionSkipped(TestIdentifier test, String reason) {
        report(Kind.SKIPPED, name(test) + ": " + reason);
    }

    /**
     * Reports the result of a test. JUnit also calls this method for each test class. A class counts as failed if its
     * setup or cleanup throws.
     */
    @Override
    public void executionFinished(TestIdentifier test, TestExecutionResult result) {
        long elapsedMs = (System.nanoTime() - startNanos.remove(test)) / 1_000_000;
        switch (result.getStatus()) {
            case SUCCESSFUL -> {
                if (test.isTest()) {
                    report(Kind.PASSED, name(test) + " (" + elapsedMs + " ms)");
                }
            }
            case ABORTED ->
                executionSkipped(
                        test, result.getThrowable().map(Throwable::getMessage).orElse("aborted"));
            case FAILED -> {
                report(
                        Kind.FAILED,
                        name(test) + result.getThrowable().map(Worker::reason).orElse(""));
                result.getThrowable()
                        .map(ExceptionUtils::readStackTrace)
                        .map(Event::quote)
                        .ifPresent(out::print);
            }
        }
    }

    /** Summarizes a failure for the last lines of the report, because a CI service may keep only the end of a log. */
    private static String reason(Throwable failure) {
        String text = failure.toString().replaceAll("\\s+", " ");
        return ": " + (text.length() > MAX_REASON_LENGTH ? text.substring(0, MAX_REASON_LENGTH) + "..." : text);
    }

    /** Returns a name such as "Class > Nested > method()". */
    private String name(TestIdentifier test) {
        return plan.getParent(test)
                        .filter(parent -> parent.getParentId().isPresent()) // omit the root, which is the JUnit engine
                        .map(parent -> name(parent) + " > ")
                        .orElse("")
                + test.getDisplayName();
    }

    private void report(Kind kind, String text) {
        anyPassed |= kind == Kind.PASSED;
        anyFailed |= kind == Kind.FAILED;
        out.println(new Event(kind, text).line());
    }
}
