package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.api.DrainReport;
import io.weir.model.Endpoint;
import java.time.Duration;
import java.util.List;

/** Takes a target out of service without ending its connections. */
public final class DrainExample {

    private DrainExample() {}

    /**
     * Drains a target, waits up to a timeout for its connections to end, runs the work, and returns the target to
     * service.
     *
     * @param work the maintenance to run while the target is drained
     * @return the final reports of the drains
     */
    public static List<DrainReport> replace(LoadBalancer lb, String proxy, Endpoint target, Runnable work) {
        lb.drains().start(proxy, target, Duration.ofSeconds(60)).thenAccept(over -> System.out.println(over));
        List<DrainReport> drains = lb.drains().await(target, Duration.ofSeconds(70));
        work.run();
        lb.drains().undrain(proxy, target);
        return drains;
    }
}
