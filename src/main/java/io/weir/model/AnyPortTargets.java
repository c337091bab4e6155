package io.weir.model;

import io.weir.model.Contradiction.NoPort.Why;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Validates targets without a port. They receive the port that the client connected to, so their listener must have
 * several ports.
 */
final class AnyPortTargets {

    private AnyPortTargets() {}

    /**
     * Finds targets without a port behind a listener with one port.
     *
     * @param proxy the proxy's index in the configuration
     */
    static void checkListenerPort(int proxy, Group group, Consumer<Contradiction> found) {
        for (Target target : group.targets()) {
            if (target.destination().port() == 0) {
                found.accept(new Contradiction.NoPort(proxy, target.destination(), Why.ONE_LISTENER_PORT));
            }
        }
    }

    /**
     * Finds targets whose health check has no port to connect to. Few listeners have several ports, so this is cheap.
     */
    static void checkHealthPorts(List<Proxy> proxies, Settings settings, Consumer<Contradiction> found) {
        for (int i = 0; i < proxies.size(); i++) {
            int number = i;
            Proxy proxy = proxies.get(i);
            if (proxy.listen().hasPorts() && proxy.isChecked(settings)) {
                in(proxy)
                        .filter(target -> lacksPort(target.healthCheck().orElse(proxy.healthDefaults(settings))))
                        .forEach(target ->
                                found.accept(new Contradiction.NoPort(number, target.destination(), Why.CHECKED)));
            }
        }
    }

    private static boolean lacksPort(HealthCheck check) {
        return check.needsPort() && check.port().isEmpty();
    }

    private static Stream<Target> in(Proxy proxy) {
        return proxy.groups()
                .flatMap(group -> group.targets().stream())
                .filter(target -> target.destination().port() == 0);
    }
}
