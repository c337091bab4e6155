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

    enum Kind {
        HEALTH,
        CIRCUIT,
        DRAIN,
        FORCED
    }

    Kind kind();

    /** The time of the fact's latest change. */
    HybridTime at();

    /** The node that made the latest change. */
    default NodeId node() {
        return at().node();
    }

    /**
     * The result of a node's health checks. The latest result wins.
     *
     * @param upheld false if the result was withdrawn, because the node that reported the target as unhealthy no longer
     *     checks it. Any node with a different result then reports its own.
     * @param byHand whether an operator set the result. Only a check that sees the target's status change overrides it.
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
     * The shared state of a circuit. Within an epoch, open wins over closed. Closing starts a new epoch, so a node can
     * close only a circuit whose current epoch it knows.
     *
     * @param epoch the epoch, starting at 1
     * @param held whether the operator opened the circuit, and must therefore close it
     * @param why the reason why the circuit is open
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
                        "invalid circuit: epoch " + epoch + (held ? ", held and closed" : ""));
            }
        }

        @Override
        public Kind kind() {
            return Kind.CIRCUIT;
        }
    }

    /**
     * A drain, and possibly its end. An undrain ends the drains that its node knew of, but not a concurrent later drain
     * on another node.
     *
     * @param began the start of the latest known drain, stamped by the node that started it
     * @param timeout the timeout of that drain
     * @param undone the start of the latest drain that an undrain has ended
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
     * The operator's override of the checks. The latest override wins.
     *
     * @param healthy the forced health; empty once the override is released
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
     * Merges two facts about the same target.
     *
     * @throws IllegalArgumentException if they are of different kinds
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
