package io.weir.bench;

import static io.weir.bench.FailoverOptions.CONNTRACKD;
import static io.weir.bench.FailoverOptions.WEIR;

import io.weir.bench.FailoverOptions.Scenario;
import io.weir.bench.FailoverRows.FailoverCase;
import io.weir.failover.Drill;
import io.weir.failover.Drill.Observation;
import io.weir.failover.Fault;
import io.weir.failover.NatBalancer;
import io.weir.failover.Node;
import io.weir.failover.WeirBalancer;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/** Measures the effect on client connections when a load balancer crashes, hands over its VIPs, or comes back. */
final class Failover implements Part {

    private static final Duration OBSERVATION_TIME = Duration.ofSeconds(6);
    private static final int NEW_PER_SECOND = 50;

    /**
     * The failure that each scenario injects into the active node. The node is restored afterwards, but does not get
     * its VIPs back.
     */
    private static final Map<Scenario, Fault> FAULTS = faults();

    private final FailoverOptions options;

    Failover(FailoverOptions options) {
        this.options = options;
    }

    private static Map<Scenario, Fault> faults() {
        Map<Scenario, Fault> faults = new LinkedHashMap<>();
        faults.put(Scenario.CUT, Fault.CUT);
        faults.put(Scenario.KILL, Fault.KILL);
        faults.put(Scenario.FREEZE, Fault.FREEZE);
        faults.put(Scenario.PLANNED, Fault.PLANNED);
        faults.put(Scenario.POWER_OFF, Fault.POWER_OFF);
        return faults;
    }

    @Override
    public String name() {
        return "failover";
    }

    @Override
    public String description() {
        return String.format(
                "two or three nodes with keepalived (adverts 50 ms, no preemption), %,d TCP connections over both families, a"
                        + " tenth busy, a tenth pushed to by the server, the others idle, %d new ones a second, and %,d of them in"
                        + " the last second before the fault; a client checks every byte. A stall is the longest a"
                        + " connection waited for a reply or a server push (sent every 200 ms). New connections count as refused"
                        + " from the first unanswered SYN to the last. Client and server run at a higher priority.",
                options.connections(), NEW_PER_SECOND, options.burst());
    }

    @Override
    public List<String> requiredCommands() {
        return List.of("keepalived", "conntrackd", "nft", "nstat", "chrt", "taskset", "tcpdump");
    }

    @Override
    public void run(Effort effort, Consumer<Row> rows) {
        if (options.soakMinutes() > 0) {
            new Soak(options, Report.directory()).run(rows);
            return;
        }
        FailoverRows results = new FailoverRows();
        if (options.includesAny(
                Scenario.NOTHING, Scenario.CUT, Scenario.KILL, Scenario.FREEZE, Scenario.PLANNED, Scenario.POWER_OFF)) {
            contenders().forEach((name, factory) -> runTwoNodes(name, factory, results, rows));
        }
        if (options.balancers().contains(WEIR)) {
            if (options.includes(Scenario.JVM)) {
                runJvmOutages(Duration.ofSeconds(effort == Effort.LONG ? 60 : 10), rows);
            }
            if (options.includesAny(Scenario.TWO_DEATHS, Scenario.RESHUFFLE)) {
                runThreeNodes(results);
            }
        }
        results.rows().forEach(rows);
    }

    private Map<String, Node.BalancerFactory> contenders() {
        Map<String, Node.BalancerFactory> contenders = new LinkedHashMap<>();
        contenders.put(CONNTRACKD, NatBalancer::new);
        contenders.put(WEIR, WeirBalancer::new);
        contenders.put(FailoverOptions.FULL_NAT, WeirBalancer::withFullNat);
        contenders.put(FailoverOptions.FULL_NAT_SNI, WeirBalancer::withSniRoutes);
        contenders.put(FailoverOptions.CROSS_FAMILY, WeirBalancer::crossFamily);
        contenders.keySet().retainAll(options.balancers());
        return contenders;
    }

    private void openConnections(Drill drill) {
        drill.startTraffic(options.connections(), NEW_PER_SECOND, options.burst());
    }

    private void runTwoNodes(String name, Node.BalancerFactory factory, FailoverRows results, Consumer<Row> rows) {
        try (Drill drill = new Drill(Bench.NAME, 2, factory)) {
            if (options.includes(Scenario.NOTHING)) {
                openConnections(drill);
                results.add(name, FailoverCase.noFault("nothing happens"), drill.measure(OBSERVATION_TIME, () -> {}));
                if (drill.node(drill.master()).balancer() instanceof WeirBalancer weir) {
                    rows.accept(Row.of("lag of the peer, 99 of 100 connections", "ms", name, weir.lagP99Millis()));
                }
            }
            FAULTS.forEach((scenario, fault) -> {
                if (options.includes(scenario)) {
                    injectFault(drill, name, fault, results);
                }
            });
        }
    }

    private void injectFault(Drill drill, String name, Fault fault, FailoverRows results) {
        openConnections(drill);
        FailoverCase failoverCase = fault == Fault.PLANNED
                ? FailoverCase.planned(fault.description())
                : FailoverCase.nodeFailure(fault.description());
        results.add(name, failoverCase, drill.failMaster(fault, OBSERVATION_TIME));
        if (fault == Fault.POWER_OFF) {
            results.add(
                    name, FailoverCase.planned("return of the first node"), drill.measureRecovery(OBSERVATION_TIME));
        } else {
            drill.recover();
        }
    }

    /**
     * Measures the effect on connections when the active node's JVM is killed or stopped. The node's BPF programs keep
     * running.
     */
    private void runJvmOutages(Duration duration, Consumer<Row> rows) {
        try (Drill drill = new Drill(Bench.NAME, 2, WeirBalancer::new)) {
            for (boolean kill : new boolean[] {true, false}) {
                drill.startTraffic(options.connections(), NEW_PER_SECOND, NEW_PER_SECOND);
                String label = (kill ? "kill -9" : "SIGSTOP") + " of the JVM for " + duration.toSeconds() + " s: ";
                outageRows(label, drill.interruptBalancer(kill, duration)).forEach(rows);
            }
        }
    }

    static List<Row> outageRows(String label, Observation outage) {
        Row lost = Row.of(label + "packets lost", "packets", WEIR, outage.retransmits());
        Row moves = Row.of(label + "VIP moved", "times", WEIR, outage.moveCount());
        Row broken = Row.of(
                label + "reset, closed or wrong",
                "connections",
                WEIR,
                outage.outcome().broken());
        Row inSync = Row.of(label + "in sync again after", "ms", WEIR, outage.inSyncMillis());
        return List.of(
                lost.withGoal(Goal.atMost(WEIR, outage.retransmits(), 0)),
                moves.withGoal(Goal.atMost(WEIR, outage.moveCount(), 0)),
                broken.withGoal(Goal.atMost(WEIR, outage.outcome().broken(), 0)),
                inSync);
    }

    private void runThreeNodes(FailoverRows results) {
        try (Drill drill = new Drill(Bench.NAME, 3, WeirBalancer::new)) {
            if (options.includes(Scenario.RESHUFFLE)) {
                openConnections(drill);
                results.add(
                        WEIR,
                        FailoverCase.ecmp("three nodes, all paths at once (ECMP)"),
                        drill.switchToEcmp(OBSERVATION_TIME));
                drill.startTraffic(options.connections(), NEW_PER_SECOND, NEW_PER_SECOND);
                results.add(WEIR, FailoverCase.ecmp("three nodes, back to one"), drill.switchToVrrp(OBSERVATION_TIME));
            }
            if (options.includes(Scenario.TWO_DEATHS)) {
                openConnections(drill);
                results.add(
                        WEIR,
                        FailoverCase.nodeFailure("three nodes, first death (cables cut)"),
                        drill.failMaster(Fault.CUT, OBSERVATION_TIME));
                openConnections(drill);
                results.add(
                        WEIR,
                        FailoverCase.nodeFailure("three nodes, second death (power off)"),
                        drill.failMaster(Fault.POWER_OFF, OBSERVATION_TIME));
                openConnections(drill);
                results.add(
                        WEIR,
                        FailoverCase.planned("three nodes, the first one returns"),
                        drill.measureRecovery(OBSERVATION_TIME));
            }
        }
    }
}
