package io.weir.policy;

import io.weir.model.NodeId;
import java.time.Duration;
import java.util.Comparator;
import java.util.Optional;

/**
 * A fact about a target that nodes share. Two facts of the same kind about the same target are {@link #merge merged} into one.
 * The result does not depend on the order, the grouping or repetitions, so nodes that have received the same facts agree.
 */
public sealed interface SharedFact {

    /** What a fact is about. */
    enum Kind {
        HEALTH,
        CIRCUIT,
        DRAIN,
        FORCED
    }

    Kind kind();

    /** The time of the latest change in it. */
    HybridTime at();

    /** The node that made the latest change. */
    default NodeId node() {
        return at().node();
    }

    /**
     * The result of a node's health checks. The latest result counts.
     *
     * @param upheld false if no node stands for this result any more: the node that reported the target as unhealthy no longer
     *     checks it, and withdraws the result. A node with another result reports it
     * @param byHand set by an operator and not by a check. Only a check that sees the target change overrides it
     */
    record Health(boolean healthy, String error, boolean upheld, boolean byHand, HybridTime at) implements SharedFact {

        private static final Comparator<Health> ORDER = Comparator.comparing(Health::at)
                .thenComparing(Health::healthy)
                .thenComparing(Health::error)
                .thenComparing(Health::upheld)
                .thenComparing(Health::byHand);

        /** The result of a check. */
        public Health(boolean healthy, String error, HybridTime at) {
            this(healthy, error, true, at);
        }

        /** A result that was not set by an operator. */
        public Health(boolean healthy, String error, boolean upheld, HybridTime at) {
            this(healthy, error, upheld, false, at);
        }

        public Health saidByHand() {
            return new Health(healthy, error, upheld, true, at);
        }

        @Override
        public Kind kind() {
            return Kind.HEALTH;
        }
    }

    /**
     * A circuit that was opened, and possibly closed again. Closing it starts a new epoch, and the node that closes must know the
     * previous one. Within an epoch, open wins.
     *
     * @param epoch from 1
     * @param held opened by the operator, who must also close it
     * @param why the reason why it is open
     */
    record Circuit(long epoch, boolean open, boolean held, String why, HybridTime at) implements SharedFact {

        private static final Comparator<Circuit> ORDER = Comparator.comparingLong(Circuit::epoch)
                .thenComparing(Circuit::open)
                .thenComparing(Circuit::held)
                .thenComparing(Circuit::at)
                .thenComparing(Circuit::why);

        public Circuit {
            if (epoch < 1 || held && !open) {
                throw new IllegalArgumentException(
                        "no circuit is in epoch " + epoch + (held ? ", held and closed" : ""));
            }
        }

        @Override
        public Kind kind() {
            return Kind.CIRCUIT;
        }
    }

    /**
     * A drain, and possibly its end. An undrain ends the drains that its node knew, but not a later one that started elsewhere at
     * the same time.
     *
     * @param began the start of the latest known drain; its node is where it started
     * @param timeout the timeout of this drain
     * @param undone the start of the latest drain that was ended by an undrain
     */
    record Drain(HybridTime began, Duration timeout, Optional<HybridTime> undone) implements SharedFact {

        private static final Comparator<Drain> ORDER =
                Comparator.comparing(Drain::began).thenComparing(Drain::timeout);

        public boolean isDrained() {
            return undone.map(last -> began.compareTo(last) > 0).orElse(true);
        }

        @Override
        public HybridTime at() {
            return undone.map(last -> HybridTime.max(began, last)).orElse(began);
        }

        @Override
        public Kind kind() {
            return Kind.DRAIN;
        }

        private Drain merged(Drain other) {
            Drain later = later(this, other, ORDER);
            Optional<HybridTime> last = undone.isPresent() && other.undone.isPresent()
                    ? Optional.of(HybridTime.max(undone.get(), other.undone.get()))
                    : undone.or(() -> other.undone);
            return new Drain(later.began, later.timeout, last);
        }
    }

    /**
     * The operator's override of the checks. The latest one counts.
     *
     * @param healthy empty after a release: the checks count again
     */
    record Forced(Optional<Boolean> healthy, HybridTime at) implements SharedFact {

        private static final Comparator<Forced> ORDER = Comparator.comparing(Forced::at)
                .thenComparing(forced -> forced.healthy().isPresent())
                .thenComparing(forced -> forced.healthy().orElse(false));

        @Override
        public Kind kind() {
            return Kind.FORCED;
        }
    }

    /**
     * @param other a fact about the same target
     * @throws IllegalArgumentException if it is of another kind
     */
    static SharedFact merge(SharedFact one, SharedFact other) {
        return switch (one) {
            case Health health when other instanceof Health that -> later(health, that, Health.ORDER);
            case Circuit circuit when other instanceof Circuit that -> later(circuit, that, Circuit.ORDER);
            case Drain drain when other instanceof Drain that -> drain.merged(that);
            case Forced forced when other instanceof Forced that -> later(forced, that, Forced.ORDER);
            default -> throw new IllegalArgumentException(one.kind() + " is not merged with " + other.kind());
        };
    }

    private static <F> F later(F one, F other, Comparator<F> order) {
        return order.compare(one, other) >= 0 ? one : other;
    }
}
