package io.weir.node.state;

import io.weir.cluster.facts.FactKey;
import io.weir.engine.HealthStatus;
import io.weir.model.Endpoint;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.policy.Circuit;
import io.weir.policy.Drain;
import io.weir.policy.HealthTrack;
import io.weir.policy.HybridTime;
import io.weir.policy.Sample;
import io.weir.policy.SharedFact;
import io.weir.policy.Trial;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.StringJoiner;

/**
 * Formats and parses the lines of a state file. One space separates words. TARGET is a proxy's name and an endpoint.
 * TIME is milliseconds since 1970. STAMP is a hybrid logical clock value: milliseconds, counter and node.
 *
 * <pre>
 * drain TARGET TIME timeout-ms initial-connections remaining-connections (draining | completed TIME | timeout TIME)
 * forced TARGET up|down
 * circuit TARGET TIME normal-load (open reason… | held reason… | half-open initial-weight-fraction)
 * interface name attached|detached
 * peer id
 * inherited TARGET
 * shared-drain TARGET STAMP timeout-ms [STAMP of the drain's cancellation]
 * shared-forced TARGET STAMP up|down|auto
 * shared-circuit TARGET STAMP epoch closed|open|held reason…
 * health TARGET TIME up|down error…
 * recovery TARGET TIME
 * </pre>
 *
 * @param offset the wall clock minus the engine's clock. It is measured once, so that saved times do not drift
 * @param started the process's start time on the engine's clock. Times read from a file are capped at this value
 */
record StateLines(long offset, long started) {

    List<String> write(StoredState state) {
        List<String> lines = new ArrayList<>();
        state.drains().forEach((target, drain) -> lines.add(line("drain", target, drain(drain))));
        state.forced().forEach((target, healthy) -> lines.add(line("forced", target, upOrDown(healthy))));
        state.circuits().forEach((target, circuit) -> lines.add(line("circuit", target, circuit(circuit))));
        state.interfaces()
                .forEach((name, attached) -> lines.add(line("interface", name, attached ? "attached" : "detached")));
        state.draining().forEach(peer -> lines.add(line("peer", peer)));
        state.inherited().forEach(target -> lines.add(line("inherited", target)));
        state.facts().forEach((key, fact) -> lines.add(fact(key.target(), fact)));
        state.health().forEach((target, health) -> {
            String status = upOrDown(health.status() == HealthTrack.Status.HEALTHY);
            lines.add(line("health", target, health.since() + offset, status, health.error()));
        });
        state.backSince().forEach((target, since) -> lines.add(line("recovery", target, since + offset)));
        return lines;
    }

    private String drain(Drain drain) {
        Drain.Course course = drain.course();
        OptionalLong endedAt = drain.endedAt();
        String outcome = drain instanceof Drain.Completed ? "completed" : "timeout";
        String state = endedAt.isEmpty() ? "draining" : line(outcome, endedAt.getAsLong() + offset);
        return line(course.since() + offset, course.timeout().toMillis(), course.initial(), course.current(), state);
    }

    private String circuit(Circuit circuit) {
        return switch (circuit) {
            case Circuit.Open open ->
                line(open.since() + offset, open.usual(), open.held() ? "held" : "open", open.why());
            case Circuit.HalfOpen(Trial trial, long usual) ->
                line(trial.since() + offset, usual, "half-open", trial.firstShare());
            case Circuit.Closed _ -> throw new IllegalArgumentException("a closed circuit is not stored");
        };
    }

    private static String fact(ProxyTarget target, SharedFact fact) {
        return switch (fact) {
            case SharedFact.Drain(var began, var timeout, var undone) -> {
                String cancellation = undone.map(StateLines::stamp).orElse("");
                yield line("shared-drain", target, stamp(began), timeout.toMillis(), cancellation);
            }
            case SharedFact.Forced(var healthy, var at) -> {
                String state = healthy.map(StateLines::upOrDown).orElse("auto");
                yield line("shared-forced", target, stamp(at), state);
            }
            case SharedFact.Circuit(long epoch, boolean open, boolean held, String reason, var at) -> {
                String state = open ? "open" : "closed";
                yield line("shared-circuit", target, stamp(at), epoch, held ? "held" : state, reason);
            }
            case SharedFact.Health _ -> throw new IllegalArgumentException("the cluster's health is not stored");
        };
    }

    private static String stamp(HybridTime time) {
        return line(time.millis(), time.counter(), time.node());
    }

    private static String upOrDown(boolean healthy) {
        return healthy ? "up" : "down";
    }

    /** Joins words into a line. Line breaks become spaces, because an error text may quote a target's response. */
    private static String line(Object... words) {
        StringJoiner line = new StringJoiner(" ");
        for (Object word : words) {
            if (!"".equals(word)) {
                line.add(word.toString());
            }
        }
        return line.toString().replace('\n', ' ').replace('\r', ' ');
    }

    /** @throws IllegalArgumentException if the line is malformed */
    void read(String line, StoredState into) {
        Words words = new Words(new ArrayDeque<>(List.of(line.split(" ", -1))));
        switch (words.next()) {
            case "drain" -> into.drains().put(words.target(), drain(words));
            case "forced" -> into.forced().put(words.target(), words.isUp());
            case "circuit" -> into.circuits().put(words.target(), circuit(words));
            case "interface" ->
                into.interfaces()
                        .put(words.next(), words.oneOf("attached", "detached").equals("attached"));
            case "peer" -> into.draining().add(new NodeId(words.next()));
            case "inherited" -> into.inherited().add(words.target());
            case "shared-drain" -> add(into, words.target(), sharedDrain(words));
            case "shared-forced" -> add(into, words.target(), sharedForced(words));
            case "shared-circuit" -> add(into, words.target(), sharedCircuit(words));
            case "health" -> into.health().put(words.target(), health(words));
            case "recovery" -> into.backSince().put(words.target(), time(words));
            default -> throw new IllegalArgumentException("unknown line type");
        }
        if (words.hasNext()) {
            throw new IllegalArgumentException("it has too many words");
        }
    }

    private static void add(StoredState into, ProxyTarget target, SharedFact fact) {
        into.facts().put(new FactKey(target, fact.kind()), fact);
    }

    private Drain drain(Words words) {
        Drain.Course course = new Drain.Course(
                time(words), Duration.ofMillis(words.number()), words.number(), words.number(), Set.of());
        return switch (words.oneOf("draining", "completed", "timeout")) {
            case "completed" -> new Drain.Completed(course, time(words));
            case "timeout" -> new Drain.TimedOut(course, time(words));
            default -> new Drain.Draining(course);
        };
    }

    /** Parses a circuit breaker's state. Trial results are not saved, so a half-open breaker starts its trial anew. */
    private Circuit circuit(Words words) {
        long since = time(words);
        long usual = words.number();
        String state = words.oneOf("open", "held", "half-open");
        if (!state.equals("half-open")) {
            return new Circuit.Open(since, state.equals("held"), usual, words.rest());
        }
        double share = Double.parseDouble(words.next());
        if (!(share > 0 && share <= 1)) {
            throw new IllegalArgumentException("invalid share " + share);
        }
        return new Circuit.HalfOpen(
                new Trial(started, share, Sample.NONE, OptionalLong.empty(), OptionalLong.empty()), usual);
    }

    private HealthStatus health(Words words) {
        long since = time(words);
        return new HealthStatus(
                words.isUp() ? HealthTrack.Status.HEALTHY : HealthTrack.Status.UNHEALTHY, words.rest(), since);
    }

    private static SharedFact sharedDrain(Words words) {
        return new SharedFact.Drain(
                words.stamp(),
                Duration.ofMillis(words.number()),
                words.hasNext() ? Optional.of(words.stamp()) : Optional.empty());
    }

    private static SharedFact sharedForced(Words words) {
        HybridTime at = words.stamp();
        String state = words.oneOf("up", "down", "auto");
        return new SharedFact.Forced(state.equals("auto") ? Optional.empty() : Optional.of(state.equals("up")), at);
    }

    private static SharedFact sharedCircuit(Words words) {
        HybridTime at = words.stamp();
        long epoch = words.number();
        String state = words.oneOf("closed", "open", "held");
        return new SharedFact.Circuit(epoch, !state.equals("closed"), state.equals("held"), words.rest(), at);
    }

    private long time(Words words) {
        return Math.min(Long.parseLong(words.next()) - offset, started);
    }

    private record Words(Deque<String> left) {

        boolean hasNext() {
            return !left.isEmpty();
        }

        String next() {
            if (left.isEmpty()) {
                throw new IllegalArgumentException("it ends too early");
            }
            return left.remove();
        }

        String rest() {
            String rest = String.join(" ", left);
            left.clear();
            return rest;
        }

        String oneOf(String... allowed) {
            String word = next();
            if (!List.of(allowed).contains(word)) {
                throw new IllegalArgumentException("'" + word + "' is not one of " + String.join(", ", allowed));
            }
            return word;
        }

        boolean isUp() {
            return oneOf("up", "down").equals("up");
        }

        long number() {
            long number = Long.parseLong(next());
            if (number < 0) {
                throw new IllegalArgumentException(number + " is negative");
            }
            return number;
        }

        ProxyTarget target() {
            return new ProxyTarget(next(), Endpoint.parseTarget(next()));
        }

        HybridTime stamp() {
            return new HybridTime(number(), Integer.parseInt(next()), new NodeId(next()));
        }
    }
}
