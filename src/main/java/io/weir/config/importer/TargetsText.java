// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.PortRange;
import io.weir.model.Settings;
import io.weir.model.Target;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Formats a proxy's targets and their health checks as configuration text. */
final class TargetsText {

    private static final List<String> TIMING_KEYS =
            List.of("interval-ms", "timeout-ms", "healthy-threshold", "unhealthy-threshold");

    private final List<Pool> pools;
    private final List<PortRange> ports;
    private final Map<String, String> commonCheck;

    final boolean isChecked;

    TargetsText(List<Pool> pools, List<PortRange> ports) {
        this.pools = pools;
        this.ports = ports;
        List<Map<String, String>> checks = Pool.servers(pools)
                .map(server -> server.check)
                .filter(check -> !check.isEmpty())
                .distinct()
                .toList();
        this.isChecked = !checks.isEmpty();
        this.commonCheck = isChecked ? common(checks) : Map.of();
    }

    private static Map<String, String> common(List<Map<String, String>> checks) {
        Map<String, String> common = new LinkedHashMap<>(checks.getFirst());
        checks.forEach(check -> common.entrySet().retainAll(check.entrySet()));
        // If the targets use different kinds of checks, share only the timing. Otherwise a target could inherit a key,
        // such as :send, that does not fit its own check.
        boolean differInContent = Stream.of("command", "send", "expect", "steps")
                .anyMatch(key -> !common.containsKey(key) && checks.stream().anyMatch(check -> check.containsKey(key)));
        if (!common.containsKey("type") || differInContent) {
            common.keySet().retainAll(TIMING_KEYS);
        }
        // Move :interval-ms and :timeout-ms to the common check only if all targets agree on both values.
        if (!common.keySet().containsAll(TIMING_KEYS.subList(0, 2))) {
            common.keySet().removeAll(Set.copyOf(TIMING_KEYS.subList(0, 2)));
        }
        return common;
    }

    String commonCheck(String lineBreak) {
        String text = Forms.map(commonCheck);
        int timing = text.lastIndexOf(" :interval-ms ");
        return text.length() < Forms.WIDTH || timing < 0
                ? text
                : text.substring(0, timing) + lineBreak + text.substring(timing);
    }

    /** Formats a pool's targets as configuration text. If the pool is absent, the result refuses all clients. */
    String of(Optional<Pool> pool, String lineBreak) {
        if (pool.isEmpty()) {
            // Weir does not allow an empty target list, so write one target with weight 0, which refuses all clients.
            Map<String, String> keys = address(pools.getFirst().servers.getFirst());
            keys.put("weight", "0");
            return "; These clients are refused, because the target has weight 0."
                    + lineBreak.substring(0, lineBreak.length() - 1) + "[" + Forms.map(keys) + "]";
        }
        Map<String, Server> servers = new LinkedHashMap<>();
        Map<Server, Integer> weights = new HashMap<>();
        for (Server server : pool.get().servers) {
            Server first = servers.computeIfAbsent(server.endpoint(port(server)), _ -> server);
            if (first != server) {
                server.origin.differs("line " + first.origin.line.number()
                        + " has this server too; they are one target with the options of the first");
            }
            weights.merge(first, first.isBackup == server.isBackup ? server.weight : 0, Integer::sum);
        }
        boolean isWeighted =
                weights.containsValue(0) || Set.copyOf(weights.values()).size() > 1;
        Map<String, Integer> names = new HashMap<>();
        List<String> texts = servers.values().stream()
                .map(server -> target(server, isWeighted ? weights.getOrDefault(server, 0) : -1, names))
                .toList();
        return Forms.vector(texts, lineBreak);
    }

    private int port(Server server) {
        if (server.port == 0 && ports.size() == 1 && ports.getFirst().isOnePort()) {
            return ports.getFirst().first() + server.portOffset;
        }
        if (server.portOffset != 0) {
            server.origin.breaks("Weir cannot shift a range of ports; let the server listen on the same ones");
        }
        return server.port;
    }

    private Map<String, String> address(Server server) {
        Map<String, String> keys = new LinkedHashMap<>();
        String hostKey = server.isNamed() ? "host" : "ip";
        keys.put(server.isSrv ? "srv" : hostKey, Forms.string(server.host));
        if (port(server) != 0 && !server.isSrv) {
            keys.put("port", String.valueOf(port(server)));
        }
        if (server.isOptional) {
            keys.put("optional", "true");
        }
        if (isChecked) {
            Map<String, String> overrides =
                    new LinkedHashMap<>(server.check.isEmpty() ? Map.of("type", ":none") : server.check);
            overrides.entrySet().removeAll(commonCheck.entrySet());
            if (port(server) == 0 && !server.isSrv && !server.check.isEmpty() && !server.check.containsKey("port")) {
                overrides.put("port", String.valueOf(ports.getFirst().first()));
            }
            if (!overrides.isEmpty()) {
                keys.put("health-check", Forms.map(overrides));
            }
        }
        return keys;
    }

    /** @param weight the target's weight; negative to omit it because all weights are equal */
    private String target(Server server, int weight, Map<String, Integer> names) {
        Map<String, String> keys = new LinkedHashMap<>();
        if (!server.name.isEmpty()) {
            keys.put("name", Forms.string(Forms.uniqueName(server.name, names)));
        }
        keys.putAll(address(server));
        if (weight >= 0) {
            keys.put("weight", String.valueOf(Math.min(weight, Target.MAX_WEIGHT)));
        }
        if (server.isBackup) {
            keys.put("backup", "true");
        }
        if (server.maxConnections > 0) {
            keys.put("max-connections", String.valueOf(Math.min(server.maxConnections, Settings.MAX_CONNECTIONS)));
        }
        return Set.of("ip", "host", "port").containsAll(keys.keySet())
                ? Forms.string(server.endpoint(port(server)))
                : Forms.map(keys);
    }
}
