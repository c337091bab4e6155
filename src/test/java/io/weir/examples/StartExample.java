package io.weir.examples;

import io.weir.LoadBalancer;
import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.model.Desired;
import java.nio.file.Path;

/** Starts a load balancer from a configuration, reads its state, and stops it. */
public final class StartExample {

    private StartExample() {}

    /**
     * Starts a load balancer in the calling thread's network namespace. It runs until it is closed.
     *
     * @param edn the text of a configuration. To read a file instead, use {@link ConfigFile#load}
     */
    public static LoadBalancer start(String edn) {
        Desired desired = ConfigFile.parse(edn, "example");
        return LoadBalancer.start(desired);
    }

    /** Starts with a configuration file. */
    public static LoadBalancer start(Path file) {
        return LoadBalancer.start(ConfigFile.load(file));
    }

    public static void print(LoadBalancer lb) {
        System.out.println("forwarding as configured: " + lb.status().synchronised());
        for (HookStatus hook : lb.interfaces().list()) {
            System.out.println(hook.interfaceName() + ": " + hook.attached() + ", " + hook.why());
        }
        System.out.println("metrics: " + lb.metrics().lines().count() + " lines");
    }
}
