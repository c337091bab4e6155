// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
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

    /** Three JVMs for lab tests and one for the other tests keep two CPUs busy. */
    private static final int LAB_WORKERS = 3;

    private static final int PROGRESS_SECONDS = 30;

    /** The first argument is a {@link Selection}. The other arguments are the workers' java command and its options. */
    public static void main(String[] arguments) throws Exception {
        Runtime.getRuntime()
                .addShutdownHook(
                        new Thread(() -> ProcessHandle.current().children().forEach(ProcessHandle::destroy)));
        List<String> command = new ArrayList<>(List.of(arguments).subList(1, arguments.length));
        command.addAll(List.of("-Dweir.tests=" + arguments[0], Worker.class.getName()));
        Report report = new Report(System.out, Files.createDirectories(Path.of("target", "test-logs")));
        new Runner(command, report).run(findClasses(Selection.parse(arguments[0])));
        System.exit(report.printSummary(!"true".equals(System.getenv("CI"))) ? 0 : 1);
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

    void run(List<Class<?>> classes) throws Exception {
        Schedule schedule = new Schedule(classes);
        List<Callable<Void>> workers =
                new ArrayList<>(Collections.nCopies(LAB_WORKERS, () -> runInOneJvm(schedule::takeFromFront)));
        workers.add(() -> runInOneJvm(schedule::takeFromBack));
        try (ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();
                ExecutorService threads = Executors.newCachedThreadPool()) {
            timer.scheduleAtFixedRate(
                    () -> report.printProgress(classes.size()), PROGRESS_SECONDS, PROGRESS_SECONDS, TimeUnit.SECONDS);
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
