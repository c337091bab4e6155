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
 * Decides which test class a JVM runs next.
 *
 * <p>Lab tests spend much of their time waiting for timers, while most other tests use the CPU all the time. Running
 * both kinds at once keeps the CPUs busy. The classes form one queue with the lab tests at its front. Several JVMs take
 * classes from the front, and one JVM takes them from the back. The run therefore ends with short classes from the
 * middle of the queue.
 */
final class Schedule {

    /**
     * The slowest classes, in the order in which they start. SystemTest starts six nodes at once, and the next two
     * classes leave it enough CPU time for that.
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
        // Cluster tests follow the lab tests. They wait for gossip timers, so running them last would leave CPUs idle.
        return LONGEST.size() + (type.getName().startsWith("io.weir.cluster.") ? 1 : 2);
    }

    /** Returns the next lab test class, or another class if no lab test is left. */
    synchronized Optional<Class<?>> takeFromFront() {
        return Optional.ofNullable(queue.pollFirst());
    }

    /** Returns the next class that is not a lab test. One more concurrent lab would overload a small machine. */
    synchronized Optional<Class<?>> takeFromBack() {
        return Optional.ofNullable(queue.peekLast())
                .filter(type -> !hasTag(type, "lab"))
                .map(_ -> queue.removeLast());
    }

    /** Returns the next class that must run while no other class runs. */
    synchronized Optional<Class<?>> takeAlone() {
        return Optional.ofNullable(alone.poll());
    }

    /** Returns the number of classes that have not started. */
    synchronized int remaining() {
        return queue.size() + alone.size();
    }

    /** Removes the classes that have not started. */
    synchronized void cancel() {
        queue.clear();
        alone.clear();
    }

    private static boolean hasTag(Class<?> type, String name) {
        return AnnotationSupport.findRepeatableAnnotations(type, Tag.class).stream()
                .anyMatch(tag -> tag.value().equals(name));
    }
}
