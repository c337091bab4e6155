package io.weir.admin;

import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.ForceCircuit;
import io.weir.engine.facts.Event.ForceHealth;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.engine.facts.Event.StartDrain;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.stats.DataPathCounts.Connections;
import io.weir.stats.DataPathCounts.Place;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * A test node with a thousand targets in five proxies and simulated traffic. Some targets are unhealthy, drained or
 * forced down, or have an open circuit breaker.
 */
public final class LargeAdminFixture implements AutoCloseable {

    public static final int PROXIES = 5;
    public static final int TARGETS_PER_PROXY = 200;

    private static final long STEP_NANOS = TimeUnit.MILLISECONDS.toNanos(40);

    public final AdminFixture fixture = new AdminFixture(AdminFixture.NO_AUTH, config());
    private final Random random = new Random(1);
    private final Thread trafficThread;
    private volatile boolean isClosed;

    public LargeAdminFixture() {
        Map<ProxyTarget, Optional<Result>> checkResults = new HashMap<>();
        for (int proxy = 1; proxy <= PROXIES; proxy++) {
            for (int number = 1; number <= TARGETS_PER_PROXY; number++) {
                checkResults.put(
                        target(proxy, number),
                        Optional.of(
                                proxy == 2 && number <= 40
                                        ? new Result(Status.UNHEALTHY, "connection refused")
                                        : proxy == 3 && number == 7
                                                ? new Result(
                                                        Status.UNHEALTHY, "HTTP 503, expected 200, 201, 202 or 204")
                                                : new Result(Status.HEALTHY, "")));
            }
        }
        fixture.engine.report(new HealthChanged(checkResults));
        fixture.engine.submit(drain(1, 3)).join();
        fixture.engine.submit(drain(4, 18)).join();
        fixture.engine
                .submit(new ForceHealth("p4", target(4, 19).endpoint(), Optional.of(false)))
                .join();
        fixture.engine
                .submit(new ForceCircuit(Optional.of("p5"), target(5, 2).endpoint(), CircuitAction.OPEN))
                .join();
        advanceCounters();
        trafficThread = Thread.ofVirtual().start(this::simulateTraffic);
    }

    private static StartDrain drain(int proxy, int number) {
        return new StartDrain(
                Optional.of("p" + proxy), target(proxy, number).endpoint(), Optional.of(Duration.ofMinutes(5)));
    }

    static ProxyTarget target(int proxy, int number) {
        return new ProxyTarget("p" + proxy, Endpoint.of("10.1." + proxy + "." + number, 8080));
    }

    private static String config() {
        String proxies = IntStream.rangeClosed(1, PROXIES)
                .mapToObj(proxy -> "{:name \"p" + proxy
                        + "\" :listen {:interfaces [\"eth0\"] :address \"192.0.2.80\" :port " + (8000 + proxy)
                        + "} :default-target ["
                        + IntStream.rangeClosed(1, TARGETS_PER_PROXY)
                                .mapToObj(number -> "{:ip \"10.1." + proxy + "." + number + "\" :port 8080 :weight 10}")
                                .collect(Collectors.joining(" "))
                        + "]}")
                .collect(Collectors.joining(" "));
        return "{:proxies [" + proxies + "] :settings {:recovery-step-sec 3600}}";
    }

    private void simulateTraffic() {
        while (!isClosed) {
            advanceCounters();
            LockSupport.parkNanos(STEP_NANOS);
        }
    }

    private void advanceCounters() {
        Snapshot snapshot = fixture.operations.status();
        for (Snapshot.ProxyStatus proxy : snapshot.proxies()) {
            for (Snapshot.TargetStatus target : proxy.targets()) {
                if (target.weight() > 0) {
                    Place key = new Place(proxy.number(), target.index());
                    long totalConnections = random.nextInt(3)
                            + Optional.ofNullable(fixture.counts.connections.get(key))
                                    .map(Connections::opened)
                                    .orElse(0L);
                    fixture.counts.putConnections(key.proxy(), key.target(), totalConnections, 20);
                    int activeConnections = 20 + random.nextInt(9);
                    fixture.counts.put(target.index(), activeConnections, totalConnections * 12);
                    fixture.counts.put(key.proxy(), key.target(), activeConnections, totalConnections * 12);
                }
            }
        }
    }

    @Override
    public void close() {
        isClosed = true;
        try {
            trafficThread.join();
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
        fixture.close();
    }
}
