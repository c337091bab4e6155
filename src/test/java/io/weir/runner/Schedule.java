// SPDX-License-Identifier: Apache-2.0
package io.weir.runner;

import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.platform.commons.support.AnnotationSupport;

/**
 * Decides which test class a worker JVM runs next. To keep the CPUs busy, it mixes CPU-bound tests with tests that
 * mostly wait.
 */
final class Schedule {

    /**
     * These slow tests start first, in this order. The first three run in parallel, so only one of them should be
     * CPU-heavy.
     */
    private static final List<String> SLOWEST =
            List.of("OldestKernelTest", "SharedNodeTest", "TakeoverTest", "TwoArmTest");

    private final Deque<Class<?>> queue = new ArrayDeque<>();
    private final Deque<Class<?>> alone = new ArrayDeque<>();

    Schedule(List<Class<?>> classes) {
        classes.stream()
                .sorted(Comparator.comparing(Schedule::rank).thenComparing(Class::getName))
                .forEach(type -> (hasTag(type, "alone") ? alone : queue).add(type));
    }

    /** Classes with a lower rank are nearer to the front of the queue. */
    private static int rank(Class<?> type) {
        if (SLOWEST.contains(type.getSimpleName())) {
            return SLOWEST.indexOf(type.getSimpleName());
        }
        // Cluster tests have short gossip timeouts. They must end before the system test scenarios begin, because the
        // nodes of those scenarios take most of the CPU time.
        if (type.getName().startsWith("io.weir.cluster.")) {
            return SLOWEST.size();
        }
        return SLOWEST.size() + (hasTag(type, "lab") ? 1 : 2);
    }

    /** Takes the first test class from the queue. The cluster tests and the lab tests are at the front. */
    synchronized Optional<Class<?>> takeFromFront() {
        return Optional.ofNullable(queue.pollFirst());
    }

    /**
     * Takes a test class that needs no lab network from the back of the queue. One worker JVM runs only such tests, to
     * limit the load on a small machine.
     */
    synchronized Optional<Class<?>> takeFromBack() {
        return Optional.ofNullable(queue.peekLast())
                .filter(type -> !hasTag(type, "lab"))
                .map(_ -> queue.removeLast());
    }

    /** Returns the next test class that must run alone. */
    synchronized Optional<Class<?>> takeAlone() {
        return Optional.ofNullable(alone.poll());
    }

    /** Returns the number of classes that have not started. */
    synchronized int remaining() {
        return queue.size() + alone.size();
    }

    /** Cancels the test classes that have not started. */
    synchronized void cancel() {
        queue.clear();
        alone.clear();
    }

    private static boolean hasTag(Class<?> type, String name) {
        return AnnotationSupport.findRepeatableAnnotations(type, Tag.class).stream()
                .anyMatch(tag -> tag.value().equals(name));
    }
}
