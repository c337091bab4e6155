package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.api.TargetHealth;
import io.weir.engine.Notice.HealthNotice;
import io.weir.model.Endpoint;
import io.weir.model.Subscription;
import io.weir.policy.HealthTrack;
import io.weir.probe.CheckResult;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/** Shows how to watch the health of targets, override it, and run checks on demand. */
public final class HealthExample {

    private HealthExample() {}

    /** @param arguments a configuration file, a proxy's name, and a target that is expected to become unhealthy */
    public static void main(String[] arguments) throws InterruptedException {
        String proxy = arguments[1];
        Endpoint target = Endpoint.parse(arguments[2]);
        try (LoadBalancer lb = StartExample.start(Path.of(arguments[0]))) {
            check(lb, proxy, target).forEach(System.out::println);
            maintain(lb, proxy, target, () -> print(lb, proxy));
            try (Subscription<HealthNotice> changes = lb.health().subscribe(100)) {
                System.out.println("listening");
                await(changes, target, HealthTrack.Status.UNHEALTHY).ifPresent(System.out::println);
            }
            print(lb, proxy);
        }
    }

    /** Waits for a notification that the target has the given health status. */
    private static Optional<HealthNotice> await(
            Subscription<HealthNotice> changes, Endpoint target, HealthTrack.Status status)
            throws InterruptedException {
        Optional<HealthNotice> change = changes.next(Duration.ofSeconds(20));
        while (change.isPresent()
                && !(change.get().target().endpoint().equals(target)
                        && change.get().status() == status)) {
            change = changes.next(Duration.ofSeconds(20));
        }
        return change;
    }

    public static void print(LoadBalancer lb, String proxy) {
        for (TargetHealth target : lb.health().of(proxy)) {
            System.out.println(target.target() + " is " + target.status()
                    + (target.error().isEmpty() ? "" : ": " + target.error()));
        }
        System.out.println("all healthy: " + lb.health().isAllHealthy(proxy));
    }

    /** Forces a target down while maintenance work runs. */
    public static void maintain(LoadBalancer lb, String proxy, Endpoint target, Runnable work) {
        lb.health().force(proxy, target, false);
        try {
            work.run();
        } finally {
            lb.health().release(proxy, target);
        }
    }

    /**
     * Runs the target's configured health check, an extra TCP check and an extra HTTP check. Only the configured check
     * updates the target's health status.
     */
    public static List<CheckResult> check(LoadBalancer lb, String proxy, Endpoint target) {
        Duration timeout = Duration.ofSeconds(2);
        return List.of(
                lb.health().checkNow(proxy, target).toCompletableFuture().join(),
                lb.health().tcp(target, timeout),
                lb.health().http(target, "/health", timeout, List.of(200)));
    }
}
