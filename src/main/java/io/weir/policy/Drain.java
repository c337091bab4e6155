package io.weir.policy;

import io.weir.model.NodeId;
import io.weir.model.Plural;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.Set;

/**
 * A drain of one target of a proxy: the target gets no new connections, and existing ones continue.
 *
 * <p>The table shows the next state for each state (row) and {@link Event} (column). The event {@code Counted} carries
 * the number of open connections: "Counted 0" means that none is left, and "Counted 1+" that some are.
 *
 * <pre>
 * state      Start      Counted 0   Counted 1+, in time     Counted 1+, timed out    Undrain
 * DRAINING   refused    COMPLETED   DRAINING                TIMED_OUT                CANCELLED
 * COMPLETED  refused    COMPLETED   COMPLETED               COMPLETED                CANCELLED
 * TIMED_OUT  DRAINING   TIMED_OUT   TIMED_OUT               TIMED_OUT                CANCELLED
 * CANCELLED  DRAINING   CANCELLED   CANCELLED               CANCELLED                refused
 * </pre>
 *
 * Only an Undrain event restores the target's weight. Connections are still counted after a timeout, so that the
 * operator sees when the target has none left.
 */
public sealed interface Drain {

    Course course();

    /**
     * The progress of a drain.
     *
     * @param timeout the time after which the drain ends even if connections are left
     * @param initial the connections at the start
     * @param current the connections at the last count
     * @param uncounted peers that have not reported yet; {@code initial} and {@code current} omit their connections
     */
    record Course(long since, Duration timeout, long initial, long current, Set<NodeId> uncounted) {
        public Course {
            uncounted = Set.copyOf(uncounted);
            if (initial < 0 || current < 0) {
                throw new IllegalArgumentException("connections cannot be " + Math.min(initial, current));
            }
        }

        Course withCount(Event.Counted counted) {
            // An automatic drain has no timeout, and starts before its connections have been counted.
            long total = timeout.isZero() ? Math.max(initial, counted.connections()) : initial;
            return new Course(since, timeout, total, counted.connections(), counted.uncounted());
        }

        Course joined(long connections) {
            return new Course(since, timeout, initial + connections, current, uncounted);
        }

        long deadline() {
            return since + timeout.toMillis();
        }
    }

    record Draining(Course course) implements Drain {}

    /** All connections have ended. */
    record Completed(Course course, long at) implements Drain {}

    /** The timeout expired while connections were still open. Those connections continue. */
    record TimedOut(Course course, long at) implements Drain {}

    /** The operator undid the drain, so the target gets new connections again. */
    record Cancelled(Course course, long at) implements Drain {}

    sealed interface Event {
        /** The operator starts the drain. The peers in {@code uncounted} have not reported their connections yet. */
        record Start(Duration timeout, long connections, Set<NodeId> uncounted) implements Event {
            public Start(Duration timeout, long connections) {
                this(timeout, connections, Set.of());
            }
        }

        /**
         * Reports how many connections the target still has on all nodes, including half-open ones. The count is valid
         * only if it was taken after the target's weight became 0.
         *
         * @param uncounted the peers that have not reported yet
         */
        record Counted(long connections, Set<NodeId> uncounted) implements Event {
            public Counted(long connections) {
                this(connections, Set.of());
            }
        }

        record Undrain() implements Event {}
    }

    /** Starts a drain. The drain never completes immediately, because SYNs in flight may still open connections. */
    static Drain start(Event.Start start, long now) {
        return new Draining(
                new Course(now, start.timeout(), start.connections(), start.connections(), start.uncounted()));
    }

    default Transition<Drain> on(Event event, long now) {
        return switch (event) {
            case Event.Start start -> onStart(start, now);
            case Event.Counted counted -> onCounted(course().withCount(counted), now);
            case Event.Undrain() ->
                this instanceof Cancelled
                        ? Transition.refused(this, "it is not drained")
                        : Transition.to(new Cancelled(course(), now), "undrained by the operator");
        };
    }

    /**
     * Whether this is an automatic drain. With {@code :failback false}, Weir drains a failed target, so that traffic
     * does not return when the target recovers. Such a drain never times out.
     */
    default boolean isFailover() {
        return withholdsWeight() && course().timeout().isZero();
    }

    private Transition<Drain> onStart(Event.Start start, long now) {
        if (isFailover() && !start.timeout().isZero()) {
            return Transition.to(start(start, now), "drained by the operator");
        }
        return switch (this) {
            case Draining draining -> Transition.refused(draining, "it is already draining");
            case Completed completed -> Transition.refused(completed, "it is already drained");
            case TimedOut timedOut -> Transition.to(start(start, now), "drained by the operator again");
            case Cancelled cancelled -> Transition.to(start(start, now), "drained by the operator");
        };
    }

    private Transition<Drain> onCounted(Course counted, long now) {
        if (this instanceof Draining
                && counted.current() == 0
                && counted.uncounted().isEmpty()) {
            return Transition.to(new Completed(counted, now), "all connections have ended");
        }
        if (this instanceof Draining && !isFailover() && now >= counted.deadline()) {
            String prefix = Plural.of(counted.current(), "connection was", "connections were") + " left after ";
            return Transition.to(
                    new TimedOut(counted, now), prefix + counted.timeout().toMillis() + " ms");
        }
        return Transition.stayed(this instanceof Cancelled ? this : withCourse(counted));
    }

    /** Adds a peer's connections to this drain's initial total. Called when the peer first reports its count. */
    default Drain joined(long connections) {
        return withCourse(course().joined(connections));
    }

    private Drain withCourse(Course course) {
        return switch (this) {
            case Draining _ -> new Draining(course);
            case Completed completed -> new Completed(course, completed.at());
            case TimedOut timedOut -> new TimedOut(course, timedOut.at());
            case Cancelled cancelled -> new Cancelled(course, cancelled.at());
        };
    }

    /** Whether this drain keeps new connections away from the target. */
    default boolean withholdsWeight() {
        return !(this instanceof Cancelled);
    }

    default OptionalLong endedAt() {
        return switch (this) {
            case Draining draining -> OptionalLong.empty();
            case Completed completed -> OptionalLong.of(completed.at());
            case TimedOut timedOut -> OptionalLong.of(timedOut.at());
            case Cancelled cancelled -> OptionalLong.of(cancelled.at());
        };
    }

    /** The time at which the drain times out; empty if it has ended or has no timeout. */
    default OptionalLong nextChange() {
        return this instanceof Draining && !isFailover() ? OptionalLong.of(course().deadline()) : OptionalLong.empty();
    }
}
