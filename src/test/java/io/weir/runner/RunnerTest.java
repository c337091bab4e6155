// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.abort;

import io.weir.linux.NetworkNamespace;
import io.weir.testing.BuiltProgram;
import io.weir.testing.KernelTest;
import io.weir.testing.Namespaces;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.platform.commons.annotation.Testable;
import org.junit.platform.commons.support.AnnotationSupport;
import org.junit.platform.commons.support.HierarchyTraversalMode;
import org.junit.platform.commons.support.ModifierSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/** Tests {@code ./weir test} with the sample classes at the end of this file. */
@Timeout(120)
class RunnerTest {

    private final ByteArrayOutputStream output = new ByteArrayOutputStream();

    @TempDir
    Path logs;

    @Test
    void the_report_counts_all_failures_and_hides_the_output_of_passing_classes() throws Exception {
        Report report =
                run("!#a_test_that_is_excluded_by_name", Crashing.class, Failing.class, Invalid.class, Passing.class);

        assertThat(report.printSummary(true)).isFalse();
        assertThat(output.toString(StandardCharsets.UTF_8))
                .contains("FAILED Crashing: the JVM exited with code 0", "output before the crash")
                .contains("Failing > fails()", "AssertionError: wrong value", "IllegalStateException: cleanup failed")
                .contains("SKIPPED RunnerTest$Passing > this_test_skips_itself(): needs a feature")
                .contains("junit_rejects_a_private_test()' must not be private")
                .doesNotContain("output without a line break")
                .endsWith("\n1 passed, 4 failed, 1 skipped\n");
        String text = output.toString(StandardCharsets.UTF_8);
        String summary = text.substring(text.lastIndexOf("---- end of the output"));
        assertThat(summary).contains("Failing > fails(): java.lang.AssertionError: wrong value");
        assertThat(report.logFile(Passing.class)).content().contains("output without a line break");
    }

    @Test
    void a_test_run_fails_if_a_name_on_the_command_line_matches_no_test() throws Exception {
        Report report = run("RunnerTest#passes+typo,RunnerTest$Typo,#the_runner_excludes_slow_tests", Passing.class);

        assertThat(report.printSummary(true)).isFalse();
        assertThat(output.toString(StandardCharsets.UTF_8))
                .contains("no test ran for 'RunnerTest#typo'", "'RunnerTest$Typo'", "'#the_runner_excludes_slow_tests'")
                .doesNotContain("#passes")
                .endsWith("\n1 passed, 0 failed, 0 skipped\n");
    }

    @Test
    void a_parameterized_class_can_be_selected_by_name() throws Exception {
        Report report = run("RunnerTest$Parameterized", Parameterized.class);

        assertThat(report.printSummary(true)).isTrue();
        assertThat(output.toString(StandardCharsets.UTF_8)).endsWith("\n2 passed, 0 failed, 0 skipped\n");
    }

    @Test
    void the_runner_finds_every_class_that_has_tests() throws Exception {
        URI root = Path.of("target", "test-classes").toUri();
        List<Class<?>> found = Runner.findClasses(Selection.parse(""));
        assertThat(ReflectionSupport.findAllClassesInClasspathRoot(root, ModifierSupport::isNotAbstract, _ -> true))
                .filteredOn(type -> !found.contains(type) && !type.isAnnotationPresent(Nested.class))
                .filteredOn(type -> type.getEnclosingClass() != RunnerTest.class)
                .filteredOn(RunnerTest::hasTests)
                .as("a class with tests must be @Nested, or be a top-level class whose name ends with Test")
                .isEmpty();
    }

    private static boolean hasTests(Class<?> type) {
        var tests = AnnotationSupport.findAnnotatedMethods(type, Testable.class, HierarchyTraversalMode.TOP_DOWN);
        return !tests.isEmpty();
    }

    @Test
    void a_run_fails_if_no_test_ran_or_if_a_test_is_skipped_in_ci() throws Exception {
        Report report = report("");
        assertThat(report.printSummary(true)).isFalse();
        report.add(Passing.class, new Event(Event.Kind.PASSED, "one"));
        assertThat(report.printSummary(false)).isTrue();
        report.add(Passing.class, new Event(Event.Kind.SKIPPED, "two"));
        assertThat(report.printSummary(true)).isTrue();
        assertThat(report.printSummary(false)).isFalse();
    }

    @Test
    void the_schedule_hands_out_each_test_class_exactly_once() {
        Schedule schedule = new Schedule(List.of(RunnerTest.class, Passing.class, Lab.class));
        assertThat(schedule.takeFromBack()).contains(RunnerTest.class);
        assertThat(schedule.takeFromBack()).isEmpty();
        assertThat(schedule.takeFromFront()).contains(Lab.class);
        assertThat(schedule.takeFromFront()).isEmpty();
        assertThat(schedule.takeAlone()).contains(Passing.class);
        assertThat(schedule.takeAlone()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''                          | true
            PairTest                    | true
            airTest                     | false
            Other, P?ir*                | true
            io.weir.lab.PairTest        | true
            io/weir/lab/PairTest.java   | true
            io.weir.*Test               | false
            io/weir/**/*Test            | true
            **/PairTest                 | true
            PairTest$Inner              | true
            PairTest$Other              | false
            PairTest#first              | true
            PairTest#second             | false
            PairTest#second+f*          | true
            Other#second,PairTest       | true
            !PairTest                   | false
            !Other                      | true
            *Test,!PairTest#first       | false
            """)
    void names_on_the_command_line_select_classes_and_methods(String names, boolean isSelected) {
        Selection selection = Selection.parse(names);
        assertThat(selection.mayInclude("io.weir.lab.PairTest")
                        && selection.includes("io.weir.lab.PairTest$Inner", "first"))
                .isEqualTo(isSelected);
    }

    @Nested
    @KernelTest
    class WithNamespaces {
        @Test
        void a_class_that_leaves_a_carrier_thread_in_a_network_namespace_does_not_break_the_next_class()
                throws Exception {
            run("", LeavesCarrierInNamespace.class, UsesLoopback.class).printSummary(true);

            assertThat(output.toString(StandardCharsets.UTF_8)).endsWith("\n2 passed, 0 failed, 0 skipped\n");
        }
    }

    private Report run(String names, Class<?>... classes) throws Exception {
        List<String> worker = BuiltProgram.commandForClass(Worker.class);
        worker.addAll(1, List.of("-Dweir.excluded=slow", "-Dweir.tests=" + names));
        Report report = report(names);
        new Runner(worker, report).run(new Schedule(List.of(classes)));
        return report;
    }

    private Report report(String names) {
        return new Report(new PrintStream(output, true, StandardCharsets.UTF_8), logs, Selection.parse(names));
    }

    @Tag("lab")
    static class Lab {}

    @ParameterizedClass
    @CsvSource({"1", "2"})
    record Parameterized(int number) {
        @Test
        void passes() {
            assertThat(number).isPositive();
        }
    }

    // The sample test classes below are tagged "alone", so they run one after the other in the same worker JVM. The
    // class Crashing halts that JVM, which forces the runner to start a new one.

    @Tag("alone")
    static class Crashing {
        @Test
        void exits() throws Exception {
            // Start a child process that holds this JVM's stdout open. The test runner must then detect the crash
            // without getting an EOF. The child exits when the runner does.
            String runner = "--pid=" + ProcessHandle.current().parent().get().pid();
            new ProcessBuilder("tail", runner, "-f", "/dev/null").inheritIO().start();
            System.err.println("output before the crash");
            Runtime.getRuntime().halt(0);
        }
    }

    @Tag("alone")
    static class Failing {
        @Test
        void fails() {
            throw new AssertionError("wrong value " + new Event(Event.Kind.FINISHED, "quoted").line());
        }

        @AfterAll
        static void cleanUp() {
            throw new IllegalStateException("cleanup failed");
        }
    }

    @Tag("alone")
    static class Invalid {
        @Test
        private void junit_rejects_a_private_test() {}
    }

    @Tag("alone")
    static class Passing {
        @Test
        void passes() throws Exception {
            new ProcessBuilder("cat").inheritIO().start().waitFor(); // hangs unless tests get an empty stdin
            System.out.print("output without a line break");
        }

        @Test
        void this_test_skips_itself() {
            abort("needs a feature");
        }

        @Test
        @Tag("slow")
        void the_runner_excludes_slow_tests() {}

        @Test
        void a_test_that_is_excluded_by_name() {}
    }

    @Tag("alone")
    static class LeavesCarrierInNamespace {
        @Test
        void starts_the_first_virtual_thread_of_the_jvm() throws Exception {
            try (Namespaces namespaces = new Namespaces("runner")) {
                NetworkNamespace.run(namespaces.create("other"), () -> Thread.startVirtualThread(() -> {}))
                        .join();
            }
        }
    }

    @Tag("alone")
    static class UsesLoopback {
        @Test
        void connects_from_a_virtual_thread() throws Exception {
            try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
                    ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                    Socket client = threads.submit(() -> new Socket(server.getInetAddress(), server.getLocalPort()))
                            .get()) {
                assertThat(client.isConnected()).isTrue();
            }
        }
    }
}
