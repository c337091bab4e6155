package example;

import io.weir.LoadBalancer;
import io.weir.config.ConfigFile;
import java.nio.file.Path;

/** A minimal program that embeds Weir. It starts a load balancer, prints how each interface is attached, and exits. */
public final class Program {

    private Program() {}

    public static void main(String[] arguments) {
        try (LoadBalancer balancer = LoadBalancer.start(ConfigFile.load(Path.of(arguments[0])))) {
            balancer.interfaces().list().forEach(hook -> System.out.println(hook.interfaceName() + " " + hook.attached()));
        }
    }
}
