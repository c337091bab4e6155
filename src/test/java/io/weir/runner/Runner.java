// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.junit.platform.commons.support.ModifierSupport;
import org.junit.platform.commons.support.ReflectionSupport;

/**
 * Distributes the test classes among worker JVMs.
 *
 * @param workerCommand the command line that starts a {@link Worker}
 */
public record Runner(List<String> workerCommand, Report report) {

    /**
     * The number of JVMs that run lab tests (tests in network namespaces). One more JVM runs the other tests. Together,
     * the four JVMs keep two CPUs busy.
     */
    private static final int LAB_WORKERS = 3;

    private static final int PROGRESS_SECONDS = 30;
    private static final int CANCEL_SECONDS = 10;

    /** The first argument is a {@link Selection}. The other arguments are the workers' java command and its options. */
    public static void main(String[] arguments) throws Exception {
        List<String> command = new ArrayList<>(List.of(arguments).subList(1, arguments.length));
        command.addAll(List.of("-Dweir.tests=" + arguments[0], Worker.class.getName()));
        Selection selection = Selection.parse(arguments[0]);
        Path logs = Files.createDirectories(Path.of("target", "test-logs"));
        Report report = new Report(System.out, logs.toAbsolutePath(), selection);
        Schedule schedule = new Schedule(findClasses(selection));
        CompletableFuture<Boolean> succeeded = new CompletableFuture<>();
        Runtime.getRuntime().addShutdownHook(new Thread(() -> cancel(schedule, succeeded)));
        // Exit when the parent shell dies, because the shell does not forward signals to this JVM.
        ProcessHandle.current().parent().ifPresent(shell -> shell.onExit().thenRun(() -> System.exit(1)));
        try {
            new Runner(command, report).run(schedule);
            succeeded.complete(report.printSummary(!"true".equals(System.getenv("CI"))));
        } finally {
            succeeded.complete(false);
        }
        System.exit(succeeded.join() ? 0 : 1);
    }

    /**
     * Cancels the test run by terminating the worker JVMs and their child processes. Waits until the summary is
     * printed, so that the user sees which test classes were interrupted.
     */
    private static void cancel(Schedule schedule, CompletableFuture<Boolean> succeeded) {
        schedule.cancel();
        List<ProcessHandle> processes = ProcessHandle.current().descendants().toList();
        processes.forEach(ProcessHandle::destroy);
        succeeded.completeOnTimeout(false, CANCEL_SECONDS, TimeUnit.SECONDS).join();
        processes.forEach(ProcessHandle::destroyForcibly);
    }

    /** Finds the top-level classes whose names end with Test. A class that cannot be loaded fails the run. */
    static List<Class<?>> findClasses(Selection selection) throws Exception {
        Path root = Path.of("target", "test-classes");
        try (var files = Files.walk(root)) {
            return files.map(file -> root.relativize(file).toString())
                    .filter(file -> file.endsWith("Test.class") && !file.contains("$"))
                    .map(file -> file.replace(".class", "").replace('/', '.'))
                    .filter(selection::mayInclude)
                    .<Class<?>>map(
                            name -> ReflectionSupport.tryToLoadClass(name).getOrThrow(IllegalStateException::new))
                    .filter(ModifierSupport::isNotAbstract)
                    .toList();
        }
    }

    void run(Schedule schedule) throws Exception {
        int classes = schedule.remaining();
        List<Callable<Void>> workers =
                new ArrayList<>(Collections.nCopies(LAB_WORKERS, () -> runInOneJvm(schedule::takeFromFront)));
        workers.add(() -> runInOneJvm(schedule::takeFromBack));
        try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            timer.scheduleAtFixedRate(
                    () -> report.printProgress(classes), PROGRESS_SECONDS, PROGRESS_SECONDS, TimeUnit.SECONDS);
            for (Future<Void> worker : threads.invokeAll(workers)) {
                worker.get();
            }
            runInOneJvm(schedule::takeAlone);
        }
    }

    private Void runInOneJvm(Supplier<Optional<Class<?>>> classes) throws Exception {
        WorkerProcess worker = new WorkerProcess(workerCommand);
        try {
            for (Optional<Class<?>> next = classes.get(); next.isPresent(); next = classes.get()) {
                Class<?> type = next.get();
                report.started(type);
                worker.run(type, report.logFile(type), result -> report.add(type, result));
                report.finished(type);
            }
            return null;
        } finally {
            worker.stop();
        }
    }
}
