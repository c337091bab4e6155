// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.config.schema.SettingLimits;
import io.weir.model.Cidr;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.ProxyOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The Weir configuration that an import is building. */
final class Draft {

    /**
     * A Weir proxy that the import will generate.
     *
     * @param files the IP prefixes in each imported ACL file
     */
    record Service(
            Directive origin,
            String name,
            List<ImportedListener> listeners,
            Routing routing,
            Map<String, String> options,
            Map<Path, Set<Cidr>> files) {}

    final Remarks remarks = new Remarks();
    final InputFiles files = new InputFiles();
    final List<Service> services = new ArrayList<>();
    /** The generated settings, with their values as EDN text. */
    final Map<String, String> settings = new LinkedHashMap<>();
    /** Maps each command line to its name under {@code :commands}. */
    final Map<List<String>, String> commands = new LinkedHashMap<>();

    /** True if nginx may also serve websites. Weir cannot serve them, so nginx must keep running. */
    boolean mayHaveSites;

    private final Map<String, Integer> serviceNames = new HashMap<>();
    private final Map<String, Integer> commandNames = new HashMap<>();

    /** Adds the proxies for a service. Listeners with the same routing and interface share a proxy where possible. */
    void add(
            Directive origin,
            String name,
            List<ImportedListener> listeners,
            Function<ImportedListener, Routing> routings,
            Map<String, String> options,
            Map<Path, Set<Cidr>> lists) {
        record ProxyKey(Routing routing, String device, Set<Object> wildcards, boolean isLoopback) {}
        Map<ProxyKey, List<ImportedListener>> groups = new LinkedHashMap<>();
        for (ImportedListener listener : listeners) {
            listener.origin().read(() -> {
                Routing routing = routings.apply(listener);
                if (routing.pools().isEmpty()) {
                    throw new Unsupported(
                            "no imported rule sends this service's clients to a server, so it is left out; see the other remarks, or remove it");
                }
                requireFamily(listener, routing, options);
                boolean isLoopback = listener.address().isLoopback();
                ProxyKey key = new ProxyKey(routing, listener.device(), wildcards(listener, listeners), isLoopback);
                groups.computeIfAbsent(key, _ -> new ArrayList<>()).add(listener);
            });
        }
        groups.forEach((key, group) -> listenerGroups(group, key.routing())
                .forEach(subset -> services.add(new Service(
                        origin, Forms.uniqueName(name, serviceNames), subset, key.routing(), options, lists))));
    }

    /**
     * For a wildcard listener, returns the address families of its port: 0.0.0.0, :: or both. This keeps IPv4-only
     * ports and dual-stack ports in separate proxies.
     */
    private static Set<Object> wildcards(ImportedListener listener, List<ImportedListener> all) {
        if (!listener.isWildcard()) {
            return Set.of();
        }
        return all.stream()
                .filter(other -> other.isWildcard() && other.device().equals(listener.device()))
                .filter(other -> other.ports().equals(listener.ports()) && other.protocol() == listener.protocol())
                .map(ImportedListener::address)
                .collect(Collectors.toSet());
    }

    /** Reports a mismatch of address families, such as an IPv6 listener whose clients cannot reach IPv4 servers. */
    private static void requireFamily(ImportedListener listener, Routing routing, Map<String, String> options) {
        IpAddress.Family family = listener.address().family();
        String clients = family == IpAddress.Family.V6 ? "IPv6" : "IPv4";
        String rule = "Weir sends " + clients + " clients only to " + clients + " servers";
        boolean isFullNat = routing.pools().stream()
                .allMatch(pool ->
                        ":full-nat".equals(options.getOrDefault("mode", pool.options.getOrDefault("mode", ""))));
        List<Pool> pools = routing.pools().stream()
                .filter(pool -> !pool.options.containsKey("encapsulation"))
                .filter(pool -> !isFullNat || pool.mayServe(family))
                .toList();
        if (pools.size() == routing.pools().size() && pools.stream().noneMatch(pool -> pool.mayServe(family))) {
            throw new Unsupported("in this mode " + rule + ", and there is none; name the servers' " + clients
                    + " addresses too, or remove this listener");
        }
        List<Server> servers = Pool.servers(pools).toList();
        Directive origin = listener.origin();
        if (!servers.stream().allMatch(server -> server.mayServe(family))) {
            String result = "the other servers get none of these clients; name their " + clients + " addresses too";
            origin.differs(Effect.clientsOf(family), rule + (isFullNat ? " if there are any" : "") + ", so " + result);
        } else if (!isFullNat
                && family == IpAddress.Family.V6
                && servers.stream().anyMatch(Server::isNamed)) {
            origin.differs(
                    Effect.IPV6_CLIENTS,
                    "IPv6 clients reach only servers whose names have IPv6 addresses; check this before you switch");
        }
    }

    /**
     * Splits listeners into groups, one per proxy. A proxy listens on every combination of its addresses, ports and
     * protocols. So A:80 and B:443 need two proxies, because a single proxy would also listen on A:443 and B:80.
     */
    private static Collection<List<ImportedListener>> listenerGroups(
            List<ImportedListener> listeners, Routing routing) {
        boolean mapsPorts = Pool.servers(routing.pools()).anyMatch(server -> server.portOffset != 0);
        var byEndpoint = mergeBy(
                listeners.stream().map(List::of).toList(),
                subset -> List.of(address(subset), subset.getFirst().ports()));
        var byAddress = mergeBy(byEndpoint, subset -> {
            Object ports = mapsPorts ? subset.getFirst().ports() : "";
            return List.of(address(subset), setOf(subset, ImportedListener::protocol), ports);
        });
        return mergeBy(
                byAddress,
                subset -> List.of(setOf(subset, ImportedListener::ports), setOf(subset, ImportedListener::protocol)));
    }

    /** Maps :: to 0.0.0.0, so that the wildcard listeners of both families are grouped together. */
    private static IpAddress address(List<ImportedListener> listeners) {
        ImportedListener first = listeners.getFirst();
        return first.isWildcard() ? ImportedListener.ANY_V4 : first.address();
    }

    private static Set<Object> setOf(List<ImportedListener> listeners, Function<ImportedListener, Object> part) {
        return listeners.stream().map(part).collect(Collectors.toSet());
    }

    private static Collection<List<ImportedListener>> mergeBy(
            Collection<List<ImportedListener>> groups, Function<List<ImportedListener>, Object> key) {
        Map<Object, List<ImportedListener>> merged = new LinkedHashMap<>();
        groups.forEach(group ->
                merged.computeIfAbsent(key.apply(group), _ -> new ArrayList<>()).addAll(group));
        return merged.values();
    }

    /** Adds a command line to {@code :commands} under a unique name. Returns that name, quoted for EDN. */
    String command(Directive origin, String name, List<String> words) {
        origin.differs(
                "the program runs as the user weir, without root privileges and with a read-only file system; test it that way, and change it if it needs more");
        return Forms.string(commands.computeIfAbsent(words, _ -> Forms.uniqueName(name, commandNames)));
    }

    void addTiming(Map<String, String> check, Directive origin, long intervalMs, long timeoutMs, int rise, int fall) {
        long interval = Math.clamp(intervalMs, HealthCheck.MIN_INTERVAL_MS, HealthCheck.MAX_INTERVAL_MS);
        long timeout = Math.clamp(timeoutMs, HealthCheck.MIN_TIMEOUT_MS, HealthCheck.MAX_TIMEOUT_MS);
        if (interval != intervalMs || timeout != timeoutMs) {
            origin.differs(
                    "Weir checks every %d ms and waits %d ms, because its interval is 1 to 300 s and its timeout 0.1 to 60 s"
                            .formatted(interval, timeout));
        }
        if (Math.max(rise, fall) > HealthCheck.MAX_THRESHOLD) {
            origin.differs(
                    "health check thresholds are limited to 10; lengthen :interval-ms to tolerate longer failures");
        }
        settings.putIfAbsent("recovery-step-sec", "0");
        check.put("interval-ms", String.valueOf(interval));
        check.put("timeout-ms", String.valueOf(timeout));
        check.put("healthy-threshold", String.valueOf(Math.clamp(rise, 1, HealthCheck.MAX_THRESHOLD)));
        check.put("unhealthy-threshold", String.valueOf(Math.clamp(fall, 1, HealthCheck.MAX_THRESHOLD)));
    }

    /** Weir's slow start consists of three equal steps, so each step gets a third of the time. */
    void slowStart(Directive origin, long millis) {
        long stepSeconds = Math.min(millis / 3000, SettingLimits.MAX_RECOVERY_STEP_SECONDS);
        settings.put("recovery-step-sec", String.valueOf(stepSeconds));
        origin.differs("in Weir a slow start has three steps and applies to all proxies; see :recovery-step-sec");
    }

    /** Converts an imported idle timeout to Weir's settings, capped at Weir's maximum. */
    static Map<String, String> idleTimeout(long millis) {
        Map<String, String> keys = new LinkedHashMap<>(Map.of("connection-timeout-sec", seconds(millis)));
        // If the timeout had to be shortened, do not reset idle connections, because the resets would come too early.
        if (millis <= ProxyOption.MAX_TIMEOUT_SECONDS * 1000L) {
            keys.put("on-idle", ":reset");
        }
        return keys;
    }

    static String seconds(long millis) {
        return String.valueOf(Math.clamp(Math.ceilDiv(millis, 1000), 1, ProxyOption.MAX_TIMEOUT_SECONDS));
    }

    static String helloTimeout(long millis) {
        return String.valueOf(Math.clamp(millis, ProxyOption.MIN_HELLO_TIMEOUT_MS, ProxyOption.MAX_HELLO_TIMEOUT_MS));
    }
}
