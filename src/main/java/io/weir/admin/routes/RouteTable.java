package io.weir.admin.routes;

import io.weir.admin.ManagedNode;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** All routes of the admin API. No two routes may match the same method and path. */
public record RouteTable(List<Route> routes) {

    public static RouteTable of(ManagedNode node, EventStreams events) {
        ProxyRoutes proxies = new ProxyRoutes(node);
        Stream<List<Route>> byTopic = Stream.of(
                new StatusRoutes(node, events).routes(),
                new ConfigRoutes(node).routes(),
                new RevisionRoutes(node).routes(),
                new OneTargetRoutes(node).routes(),
                proxies.forProxies(),
                proxies.forSourceRoutes(),
                proxies.forSniRoutes(),
                new InterfaceRoutes(node).routes(),
                new TargetRoutes(node).routes(),
                new ProbeRoutes(node).routes(),
                new ConnectionRoutes(node).routes(),
                new DiagnosisRoutes(node, events).routes(),
                new RebalanceRoutes(node, events).routes(),
                new PersistenceRoutes(node).routes(),
                new TrafficRoutes(node).routes(),
                new BalanceRoutes(node).routes(),
                new ClusterRoutes(node).routes(),
                events.routes());
        return new RouteTable(byTopic.flatMap(List::stream).toList());
    }

    public Optional<Route> find(String method, String path) {
        String routeMethod = method.equals("HEAD") ? "GET" : method;
        return matching(path)
                .filter(route -> route.method().name().equals(routeMethod))
                .findFirst();
    }

    public Set<String> methods(String path) {
        Set<String> methods =
                matching(path).map(route -> route.method().name()).collect(Collectors.toCollection(TreeSet::new));
        if (methods.contains("GET")) {
            methods.add("HEAD");
        }
        if (!methods.isEmpty()) {
            methods.add("OPTIONS");
        }
        return methods;
    }

    private Stream<Route> matching(String path) {
        return routes.stream().filter(route -> route.matches(path));
    }
}
