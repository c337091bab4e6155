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
 * @param startMs the process's start time on the engine's clock. Times read from a file are capped at this value
 */
record StateLines(long offset, long startMs) {

    List<String> write(StoredState state) {
        List<String> lines = new ArrayList<>();
        state.drains().forEach((target, drain) -> lines.add(line("drain", target, drain(drain))));
        state.forced().forEach((target, healthy) -> lines.add(line("forced", target, upOrDown(healthy))));
        state.circuits().forEach((target, circuit) -> lines.add(line("circuit", target, circuit(circuit))));
        state.interfaces()
                .forEach((name, attached) -> lines.add(line("interface", name, attached ? "attached" : "detached")));
        state.drainPeers().forEach(peer -> lines.add(line("peer", peer)));
        state.inherited().forEach(target -> lines.add(line("inherited", target)));
        state.facts().forEach((key, fact) -> lines.add(fact(key.target(), fact)));
        state.health().forEach((target, health) -> {
            String status = upOrDown(health.status() == HealthTrack.Status.HEALTHY);
            lines.add(line("health", target, health.since() + offset, status, health.error()));
        });
        state.recoveryStart().forEach((target, since) -> lines.add(line("recovery", target, since + offset)));
        return lines;
    }

    private String drain(Drain drain) {
        Drain.Course progress = drain.course();
        OptionalLong endedAt = drain.endedAt();
        String outcome = drain instanceof Drain.Completed ? "completed" : "timeout";
        String state = endedAt.isEmpty() ? "draining" : line(outcome, endedAt.getAsLong() + offset);
        return line(
                progress.since() + offset,
                progress.timeout().toMillis(),
                progress.initial(),
                progress.current(),
                state);
    }

    private String circuit(Circuit circuit) {
        return switch (circuit) {
            case Circuit.Open open ->
                line(open.since() + offset, open.usual(), open.held() ? "held" : "open", open.why());
            case Circuit.HalfOpen(Trial trial, long normalLoad) ->
                line(trial.since() + offset, normalLoad, "half-open", trial.firstShare());
            case Circuit.Closed _ -> throw new IllegalArgumentException("a closed circuit is not stored");
        };
    }

    private static String fact(ProxyTarget target, SharedFact fact) {
        return switch (fact) {
            case SharedFact.Drain(var start, var timeout, var cancelled) -> {
                String cancellation = cancelled.map(StateLines::stamp).orElse("");
                yield line("shared-drain", target, stamp(start), timeout.toMillis(), cancellation);
            }
            case SharedFact.Forced(var healthy, var time) -> {
                String state = healthy.map(StateLines::upOrDown).orElse("auto");
                yield line("shared-forced", target, stamp(time), state);
            }
            case SharedFact.Circuit(long epoch, boolean open, boolean held, String reason, var time) -> {
                String state = open ? "open" : "closed";
                yield line("shared-circuit", target, stamp(time), epoch, held ? "held" : state, reason);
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
    private static String line(Object... tokens) {
        StringJoiner line = new StringJoiner(" ");
        for (Object token : tokens) {
            if (!"".equals(token)) {
                line.add(token.toString());
            }
        }
        return line.toString().replace('\n', ' ').replace('\r', ' ');
    }

    /** @throws IllegalArgumentException if the line is malformed */
    void read(String line, StoredState state) {
        Tokens tokens = new Tokens(new ArrayDeque<>(List.of(line.split(" ", -1))));
        switch (tokens.next()) {
            case "drain" -> state.drains().put(tokens.target(), drain(tokens));
            case "forced" -> state.forced().put(tokens.target(), tokens.isUp());
            case "circuit" -> state.circuits().put(tokens.target(), circuit(tokens));
            case "interface" ->
                state.interfaces()
                        .put(tokens.next(), tokens.oneOf("attached", "detached").equals("attached"));
            case "peer" -> state.drainPeers().add(new NodeId(tokens.next()));
            case "inherited" -> state.inherited().add(tokens.target());
            case "shared-drain" -> add(state, tokens.target(), sharedDrain(tokens));
            case "shared-forced" -> add(state, tokens.target(), sharedForced(tokens));
            case "shared-circuit" -> add(state, tokens.target(), sharedCircuit(tokens));
            case "health" -> state.health().put(tokens.target(), health(tokens));
            case "recovery" -> state.recoveryStart().put(tokens.target(), time(tokens));
            default -> throw new IllegalArgumentException("unknown line type");
        }
        if (tokens.hasNext()) {
            throw new IllegalArgumentException("it has too many words");
        }
    }

    private static void add(StoredState state, ProxyTarget target, SharedFact fact) {
        state.facts().put(new FactKey(target, fact.kind()), fact);
    }

    private Drain drain(Tokens tokens) {
        Drain.Course progress = new Drain.Course(
                time(tokens), Duration.ofMillis(tokens.number()), tokens.number(), tokens.number(), Set.of());
        return switch (tokens.oneOf("draining", "completed", "timeout")) {
            case "completed" -> new Drain.Completed(progress, time(tokens));
            case "timeout" -> new Drain.TimedOut(progress, time(tokens));
            default -> new Drain.Draining(progress);
        };
    }

    /** Parses a circuit breaker's state. Trial results are not saved, so a half-open breaker starts its trial anew. */
    private Circuit circuit(Tokens tokens) {
        long since = time(tokens);
        long normalLoad = tokens.number();
        String state = tokens.oneOf("open", "held", "half-open");
        if (!state.equals("half-open")) {
            return new Circuit.Open(since, state.equals("held"), normalLoad, tokens.rest());
        }
        double share = Double.parseDouble(tokens.next());
        if (!(share > 0 && share <= 1)) {
            throw new IllegalArgumentException("invalid share " + share);
        }
        return new Circuit.HalfOpen(
                new Trial(startMs, share, Sample.NONE, OptionalLong.empty(), OptionalLong.empty()), normalLoad);
    }

    private HealthStatus health(Tokens tokens) {
        long since = time(tokens);
        return new HealthStatus(
                tokens.isUp() ? HealthTrack.Status.HEALTHY : HealthTrack.Status.UNHEALTHY, tokens.rest(), since);
    }

    private static SharedFact sharedDrain(Tokens tokens) {
        return new SharedFact.Drain(
                tokens.stamp(),
                Duration.ofMillis(tokens.number()),
                tokens.hasNext() ? Optional.of(tokens.stamp()) : Optional.empty());
    }

    private static SharedFact sharedForced(Tokens tokens) {
        HybridTime time = tokens.stamp();
        String state = tokens.oneOf("up", "down", "auto");
        return new SharedFact.Forced(state.equals("auto") ? Optional.empty() : Optional.of(state.equals("up")), time);
    }

    private static SharedFact sharedCircuit(Tokens tokens) {
        HybridTime time = tokens.stamp();
        long epoch = tokens.number();
        String state = tokens.oneOf("closed", "open", "held");
        return new SharedFact.Circuit(epoch, !state.equals("closed"), state.equals("held"), tokens.rest(), time);
    }

    private long time(Tokens tokens) {
        return Math.min(Long.parseLong(tokens.next()) - offset, startMs);
    }

    private record Tokens(Deque<String> remaining) {

        boolean hasNext() {
            return !remaining.isEmpty();
        }

        String next() {
            if (remaining.isEmpty()) {
                throw new IllegalArgumentException("it ends too early");
            }
            return remaining.remove();
        }

        String rest() {
            String rest = String.join(" ", remaining);
            remaining.clear();
            return rest;
        }

        String oneOf(String... allowed) {
            String token = next();
            if (!List.of(allowed).contains(token)) {
                throw new IllegalArgumentException("'" + token + "' is not one of " + String.join(", ", allowed));
            }
            return token;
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
