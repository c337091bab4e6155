package io.weir.admin.server;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.admin.routes.Route;
import io.weir.api.Circuits;
import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Dns;
import io.weir.api.Drains;
import io.weir.api.Health;
import io.weir.api.Interfaces;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Proxies;
import io.weir.api.RateLimiting;
import io.weir.api.Routes;
import io.weir.api.Stats;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Everything that the Java API can do is also possible over the admin API. */
class ApiParityTest {

    private static final List<Class<?>> API_INTERFACES = List.of(
            Operations.class,
            Proxies.class,
            Routes.class,
            io.weir.api.SniRoutes.class,
            Interfaces.class,
            Health.class,
            Drains.class,
            Circuits.class,
            Dns.class,
            RateLimiting.class,
            Connections.class,
            Persistence.class,
            Stats.class,
            Cluster.class);

    /** Each line has a Java API interface, its methods, and the equivalent HTTP request. */
    private static final String HTTP_EQUIVALENTS = """
            Operations apply replace                           POST config
            Operations status                                  GET status
            Operations enableStatistics                        PUT statistics
            Operations rebalance                               POST lb/update
            Proxies add                                        POST proxies
            Proxies remove                                     DELETE proxies/{name}
            Proxies replaceTargets                             PUT proxies/{name}/targets
            Proxies list                                       GET proxies
            Proxies find                                       GET proxies/{name}
            Proxies subscribe subscribeRoutes                  GET events
            Routes add                                         POST proxies/{name}/routes
            Routes remove                                      DELETE proxies/{name}/routes/{source}
            Routes replaceTargets                              PUT proxies/{name}/routes/{source}/targets
            Routes list                                        GET proxies/{name}/routes
            Operations allSniRoutes                            GET proxies
            SniRoutes add                                      POST proxies/{name}/sni-routes
            SniRoutes replace                                  PUT proxies/{name}/sni-routes/{hostname}
            SniRoutes replaceTargets                           PUT proxies/{name}/sni-routes/{hostname}/targets
            SniRoutes remove                                   DELETE proxies/{name}/sni-routes/{hostname}
            SniRoutes list                                     GET proxies/{name}/sni-routes
            Interfaces attach                                  POST interfaces
            Interfaces detach                                  DELETE interfaces/{name}
            Interfaces list                                    GET interfaces
            Health list unhealthy                              GET health
            Health of find isHealthy isAllHealthy              GET health/{proxy}
            Health force release                               PUT health/{proxy}/{target}
            Health checkNow                                    POST health/{proxy}/{target}/check
            Health once tcp http https                         POST checks
            Health subscribe                                   GET events
            Drains start                                       POST drains
            Drains undrain                                     DELETE drains/{target}
            Drains await find isDraining                       GET drains/{target}
            Drains list                                        GET drains
            Drains subscribe                                   GET events
            Circuits list find                                 GET circuits
            Circuits open                                      POST circuits/{target}/open
            Circuits close                                     POST circuits/{target}/close
            Circuits reset                                     POST circuits/{target}/reset
            Circuits subscribe                                 GET events
            Dns list of find                                   GET dns
            Dns resolveNow                                     POST dns/{hostname}/resolve
            Dns subscribe                                      GET events
            RateLimiting current                               GET rate-limits
            RateLimiting limitSources                          POST rate-limits/source
            RateLimiting limitTargets                          POST rate-limits/backend
            RateLimiting clear                                 DELETE rate-limits
            Connections count                                  GET connections/count
            Connections list                                   GET connections
            Connections totals                                 GET connections/stats
            Connections end                                    DELETE connections
            Persistence list                                   GET persistence
            Persistence clear                                  DELETE persistence
            Stats enable                                       PUT statistics
            Stats connections                                  GET connections/stats
            Stats traffic trafficByProxy tables lostEvents     GET traffic
            Stats verdicts hellos                              GET status
            Stats latencies                                    GET latencies
            Stats subscribe subscribeWithSources               GET events
            Cluster status isRunning behind                    GET cluster/status
            Cluster present isAlive isSuspected isDead nameOf  GET cluster/nodes
            Cluster synchronise                                POST cluster/sync
            Cluster broadcast                                  POST cluster/broadcast
            Cluster subscribe                                  GET events
            Cluster forget                                     DELETE cluster/nodes/{node}
            """;

    /** The Java API operations that need no HTTP route, because a Unix signal does the same. */
    private static final Set<String> SIGNAL_OPERATIONS = Set.of("Operations close");

    @Test
    void every_java_api_operation_has_an_http_route() {
        Map<String, String> routes = routesByOperation();
        assertThat(operations()).containsExactlyInAnyOrderElementsOf(routes.keySet());
        try (AdminFixture fixture = new AdminFixture()) {
            assertThat(fixture.routeTable().routes().stream()
                            .map(route -> route.method() + " " + route.path().replace(Route.API, ""))
                            .toList())
                    .containsAll(routes.values());
        }
    }

    private static Map<String, String> routesByOperation() {
        Map<String, String> routes = new TreeMap<>();
        for (String line : HTTP_EQUIVALENTS.lines().toList()) {
            String[] columns = line.split("  +");
            List<String> names = List.of(columns[0].split(" "));
            names.subList(1, names.size()).forEach(name -> routes.put(names.getFirst() + " " + name, columns[1]));
        }
        return routes;
    }

    /**
     * Lists the operations of the Java API. Overloads count once, because they differ only in their defaults. Methods
     * that only return another API interface are skipped.
     */
    private static Set<String> operations() {
        return API_INTERFACES.stream()
                .flatMap(apiInterface -> Arrays.stream(apiInterface.getDeclaredMethods())
                        .filter(method -> Modifier.isPublic(method.getModifiers())
                                && !Modifier.isStatic(method.getModifiers())
                                && !API_INTERFACES.contains(method.getReturnType()))
                        .map(Method::getName)
                        .map(name -> apiInterface.getSimpleName() + " " + name))
                .filter(operation -> !SIGNAL_OPERATIONS.contains(operation))
                .collect(Collectors.toCollection(TreeSet::new));
    }
}
