package io.weir.policy;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A piece of target state that nodes share: health, circuit breaker or drain. {@link #merge} combines two facts of the
 * same kind about one target. Order and duplicates do not affect the result, so nodes that receive the same facts reach
 * the same state.
 */
public sealed interface SharedFact {

    enum Kind {
        HEALTH,
        CIRCUIT,
        DRAIN,
        FORCED
    }

    Kind kind();

    /** The time at which this state last changed. */
    HybridTime at();

    default NodeId node() {
        return at().node();
    }

    /**
     * A target's health as reported by one node. The latest report wins.
     *
     * @param verified false if "healthy" is only provisional, for example because the node has stopped checking the
     *     target
     * @param manual true if an operator set the status. This overrides the health checks until their result changes
     */
    record Health(boolean healthy, String error, boolean verified, boolean manual, HybridTime at)
            implements SharedFact {

        private static final Comparator<Health> ORDER = Comparator.comparing(Health::at)
                .thenComparing(Health::healthy)
                .thenComparing(Health::error)
                .thenComparing(Health::verified)
                .thenComparing(Health::manual);

        public Health(boolean healthy, String error, HybridTime at) {
            this(healthy, error, true, at);
        }

        /** Creates a result that comes from a health check rather than from an operator. */
        public Health(boolean healthy, String error, boolean verified, HybridTime at) {
            this(healthy, error, verified, false, at);
        }

        public Health asManual() {
            return new Health(healthy, error, verified, true, at);
        }

        @Override
        public Kind kind() {
            return Kind.HEALTH;
        }
    }

    /**
     * A circuit breaker's shared state. In a conflict, the higher epoch wins.
     *
     * @param epoch incremented each time the circuit closes
     * @param held true if an operator opened the circuit; it then stays open until an operator closes it
     */
    record Circuit(long epoch, boolean open, boolean held, String reason, HybridTime at) implements SharedFact {

        /**
         * Orders the peers' reports from oldest to newest. The epoch increases whenever the circuit closes. Within one
         * epoch, "closed" therefore comes before "open".
         */
        private static final Comparator<Circuit> ORDER = Comparator.comparingLong(Circuit::epoch)
                .thenComparing(Circuit::open)
                .thenComparing(Circuit::held)
                .thenComparing(Circuit::at)
                .thenComparing(Circuit::reason);

        public Circuit {
            if (epoch < 1 || held && !open) {
                throw new IllegalArgumentException(
                        "invalid circuit: epoch " + epoch + (held ? ", held and closed" : ""));
            }
        }

        @Override
        public Kind kind() {
            return Kind.CIRCUIT;
        }
    }

    /**
     * Tells the peers whether a target is drained.
     *
     * @param startedAt when the latest drain began
     * @param cancelled all drains that began at or before this time are cancelled
     */
    record Drain(HybridTime startedAt, Duration timeout, Optional<HybridTime> cancelled) implements SharedFact {

        private static final Comparator<Drain> ORDER =
                Comparator.comparing(Drain::startedAt).thenComparing(Drain::timeout);

        public boolean isDrained() {
            return cancelled.map(last -> startedAt.compareTo(last) > 0).orElse(true);
        }

        @Override
        public HybridTime at() {
            return cancelled.map(last -> HybridTime.max(startedAt, last)).orElse(startedAt);
        }

        @Override
        public Kind kind() {
            return Kind.DRAIN;
        }

        private Drain merged(Drain other) {
            Drain later = later(this, other, ORDER);
            Optional<HybridTime> last =
                    Stream.concat(cancelled.stream(), other.cancelled.stream()).reduce(HybridTime::max);
            return new Drain(later.startedAt, later.timeout, last);
        }
    }

    /** An operator's override of a target's health. The latest override wins. An empty {@code healthy} cancels it. */
    record Forced(Optional<Boolean> healthy, HybridTime at) implements SharedFact {

        private static final Comparator<Forced> ORDER = Comparator.comparing(Forced::at)
                .thenComparing(forced -> forced.healthy().isPresent())
                .thenComparing(forced -> forced.healthy().orElse(false));

        @Override
        public Kind kind() {
            return Kind.FORCED;
        }
    }

    /** Merges two facts about the same target. Throws {@link IllegalArgumentException} if their kinds differ. */
    static SharedFact merge(SharedFact first, SharedFact other) {
        return switch (first) {
            case Health health when other instanceof Health that -> later(health, that, Health.ORDER);
            case Circuit circuit when other instanceof Circuit that -> later(circuit, that, Circuit.ORDER);
            case Drain drain when other instanceof Drain that -> drain.merged(that);
            case Forced forced when other instanceof Forced that -> later(forced, that, Forced.ORDER);
            default -> throw new IllegalArgumentException(first.kind() + " is not merged with " + other.kind());
        };
    }

    private static <F> F later(F first, F other, Comparator<F> order) {
        return order.compare(first, other) >= 0 ? first : other;
    }
}
