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
 * Decides which test class a worker JVM runs next.
 *
 * <p>Lab tests, which use network namespaces, often wait for timers. Most other tests are CPU-bound. To keep the CPUs
 * busy, both kinds run in parallel.
 *
 * <p>All classes are in one queue, with the lab tests at the front. Several JVMs take classes from the front, and one
 * JVM takes them from the back. The short classes in the middle of the queue run last.
 */
final class Schedule {

    /**
     * The slowest test classes, in the order in which they start. SystemTest needs a lot of CPU for its six nodes. The
     * second and third entries run at the same time as SystemTest, so choose classes that need little CPU for them.
     */
    private static final List<String> LONGEST =
            List.of("SystemTest", "OldestKernelTest", "SharedNodeTest", "TakeoverTest", "TwoArmTest");

    private final Deque<Class<?>> queue = new ArrayDeque<>();
    private final Deque<Class<?>> alone = new ArrayDeque<>();

    Schedule(List<Class<?>> classes) {
        classes.stream()
                .sorted(Comparator.comparing(Schedule::rank).thenComparing(Class::getName))
                .forEach(type -> (hasTag(type, "alone") ? alone : queue).add(type));
    }

    /** Classes with a lower rank are nearer to the front of the queue. */
    private static int rank(Class<?> type) {
        if (LONGEST.contains(type.getSimpleName())) {
            return LONGEST.indexOf(type.getSimpleName());
        }
        if (hasTag(type, "lab")) {
            return LONGEST.size();
        }
        // Queue the cluster tests directly after the lab tests. Cluster tests wait for gossip timers, so they would
        // leave the CPUs idle if they ran last.
        return LONGEST.size() + (type.getName().startsWith("io.weir.cluster.") ? 1 : 2);
    }

    /** Takes the first test class from the queue. The lab tests are at the front. */
    synchronized Optional<Class<?>> takeFromFront() {
        return Optional.ofNullable(queue.pollFirst());
    }

    /**
     * Takes the last test class from the queue, or returns empty if only lab tests are left.
     *
     * <p>Lab tests would overload a small machine if all test JVMs ran them at once. So one JVM uses this method to
     * avoid them.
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
