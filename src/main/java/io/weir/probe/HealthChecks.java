package io.weir.probe;

import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.function.Supplier;

/** Runs individual health checks. Each check gets its own virtual thread and an ordinary kernel socket. */
public final class HealthChecks implements AutoCloseable {

    /**
     * If a DSR health check to the VIP fails, Weir also connects to the target's own address to narrow down the cause.
     * This is the timeout for that connection.
     */
    private static final Duration FALLBACK_TIMEOUT = Duration.ofMillis(250);

    private final Tls tls;
    private final DsrCheckRouter dsrRouter;
    private final Supplier<Map<String, List<String>>> commands;
    private final ProcessReaper reaper = new ProcessReaper();
    private final Set<CheckConnection> running = ConcurrentHashMap.newKeySet();
    private final ScheduledThreadPoolExecutor deadlines = new ScheduledThreadPoolExecutor(
            1, Thread.ofPlatform().name("weir-checks").daemon().factory());

    public HealthChecks() {
        this(DsrCheckRouter.NONE, Map::of);
    }

    public HealthChecks(DsrCheckRouter dsrRouter, Supplier<Map<String, List<String>>> commands) {
        this(new Tls(Optional.empty()), dsrRouter, commands);
    }

    HealthChecks(Tls tls, DsrCheckRouter dsrRouter, Supplier<Map<String, List<String>>> commands) {
        this.commands = commands;
        this.tls = tls;
        this.dsrRouter = dsrRouter;
        deadlines.setRemoveOnCancelPolicy(true);
    }

    /** Starts a check. The future never fails, and completes within the timeout plus {@link #FALLBACK_TIMEOUT}. */
    public CompletableFuture<CheckResult> start(Probe probe) {
        CompletableFuture<CheckResult> result = new CompletableFuture<>();
        Thread.ofVirtual().name("check " + probe.target()).start(() -> result.complete(run(probe)));
        return result;
    }

    public CheckResult run(Probe probe) {
        try (CheckConnection connection = newConnection(probe)) {
            running.add(connection);
            try {
                if (deadlines.isShutdown()) { // close() has already run, so no deadline would end this check
                    connection.cancel();
                }
                return Check.of(probe.check().type(), commands, reaper).run(probe, connection);
            } catch (IOException e) {
                CheckResult result = connection.failureResult(e);
                return connection.isConnecting() ? withDsrHint(result, probe) : result;
            } finally {
                running.remove(connection);
            }
        } catch (RejectedExecutionException closed) {
            return Check.CANCELLED;
        } catch (RuntimeException e) {
            return new CheckResult.NotMade("the check failed: " + e);
        }
    }

    /**
     * Adds a likely cause to a failed check. With direct server return, a check connects to the VIP on the target. If
     * that fails but the target's own address works, the VIP is probably not configured on the target.
     */
    private CheckResult withDsrHint(CheckResult result, Probe probe) {
        Optional<ClientPath.DsrRoute> dsrRoute = probe.clientPath().dsrRoute();
        if (dsrRoute.isPresent()
                && result instanceof CheckResult.Failed(var error, var latency, String _)
                && tcp(probe.place(), FALLBACK_TIMEOUT) instanceof CheckResult.Passed) {
            return new CheckResult.Failed(error, latency, dsrRoute.get().missingVipText());
        }
        return result;
    }

    /** Initializes TLS before the check's timeout starts, because the first initialization is slow. */
    private CheckConnection newConnection(Probe probe) {
        if (probe.hasTls()) {
            tls.context(probe.check().verifyTls());
        }
        return new CheckConnection(probe, deadlines, tls, dsrRouter);
    }

    public CheckResult tcp(Endpoint target, Duration timeout) {
        return run(new Probe(target, of(Type.TCP, "/", timeout, HealthCheck.DEFAULT.expectedCodes())));
    }

    public CheckResult http(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes) {
        return run(new Probe(target, of(Type.HTTP, path, timeout, expectedCodes)));
    }

    /** Like {@link #http}, but over TLS. Accepts any certificate. */
    public CheckResult https(Endpoint target, String path, Duration timeout, List<Integer> expectedCodes) {
        return run(new Probe(target, of(Type.HTTPS, path, timeout, expectedCodes)));
    }

    private static HealthCheck of(Type type, String path, Duration timeout, List<Integer> expectedCodes) {
        return new HealthCheck(
                type, path, timeout, timeout, 1, 1, expectedCodes, Optional.empty(), Optional.empty(), false);
    }

    /** Ends all running checks at once, with {@link CheckResult.NotMade}. No new check starts. */
    @Override
    public void close() {
        deadlines.shutdownNow();
        running.forEach(CheckConnection::cancel);
        reaper.close();
    }
}
