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
 * <p>Lab tests, which use network namespaces, often wait for timers. Most other tests are CPU-bound. Running both kinds
 * at the same time keeps the CPUs busy.
 *
 * <p>To get that mix, the queue has the lab tests at the front and the CPU-bound tests at the back. One JVM takes
 * classes from the back, and the other JVMs take them from the front.
 */
final class Schedule {

    /**
     * The slowest test classes, in the order in which they start. SystemTest needs a lot of CPU for its six nodes. The
     * second and third entries run at the same time as SystemTest, so choose classes that need little CPU for them.
     */
    private static final List<String> SLOWEST =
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
        if (SLOWEST.contains(type.getSimpleName())) {
            return SLOWEST.indexOf(type.getSimpleName());
        }
        if (hasTag(type, "lab")) {
            return SLOWEST.size();
        }
        // Queue the cluster tests directly after the lab tests. Cluster tests wait for gossip timers, so they would
        // leave the CPUs idle if they ran last.
        return SLOWEST.size() + (type.getName().startsWith("io.weir.cluster.") ? 1 : 2);
    }

    /** Takes the first test class from the queue. The lab tests are at the front. */
    synchronized Optional<Class<?>> takeFromFront() {
        return Optional.ofNullable(queue.pollFirst());
    }

    /**
     * Takes a test class that is not a lab test, or returns empty if there is none. These classes are at the back of
     * the queue.
     *
     * <p>One of the test JVMs gets its work from this method, because running lab tests in every JVM at once would
     * overload a small machine.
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
