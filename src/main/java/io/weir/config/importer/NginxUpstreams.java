// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.config.schema.SettingLimits;
import io.weir.model.ProxyOption;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import java.util.stream.Stream;

/** Builds server pools from nginx's {@code upstream} blocks and from addresses in {@code proxy_pass}. */
final class NginxUpstreams {

    /** How a server block uses an upstream. {@code tries} limits the connection attempts; 0 means no limit. */
    record Usage(boolean isUdp, boolean isPerDatagram, int tries, Optional<Directive> healthCheck) {}

    private final Draft draft;
    private final Map<String, Directive> declared = new LinkedHashMap<>();
    private final Set<Directive> used = new HashSet<>();
    private final Map<List<Object>, Pool> pools = new HashMap<>();

    NginxUpstreams(Draft draft) {
        this.draft = draft;
    }

    void declare(Directive upstream) {
        if (declared.putIfAbsent(upstream.word(1), upstream) != null) {
            throw upstream.invalid("there is another upstream '" + upstream.word(1) + "' above");
        }
    }

    boolean has(String name) {
        return declared.containsKey(name);
    }

    Stream<Directive> unused() {
        return declared.values().stream().filter(upstream -> !used.contains(upstream));
    }

    /** Returns the server pool for a proxy_pass destination; empty if nginx would close the connection instead. */
    Optional<Pool> pool(Directive pass, String destination, Usage use) {
        if (destination.isEmpty() || (pass.word(1).contains("$") && !has(destination) && !destination.contains(":"))) {
            return Optional.empty();
        }
        return Optional.of(pools.computeIfAbsent(List.of(destination, use), _ -> {
            Directive upstream = declared.get(destination);
            Pool pool = new Pool(Objects.requireNonNullElse(upstream, pass));
            pool.options.put("mode", ":full-nat");
            if (upstream == null) {
                pass.read(() -> pool.servers.add(server(pass, destination)));
                // If proxy_pass contains a variable, nginx starts even if the host name does not resolve. Mark the
                // target as optional, so that Weir starts too.
                pool.servers.forEach(server ->
                        server.isOptional = server.isNamed() && pass.word(1).contains("$"));
            } else {
                used.add(upstream);
                read(upstream, pool, use);
            }
            // Balance each datagram separately, unless "hash" pins clients to a server.
            if (use.isPerDatagram() && !pool.origin.has("hash")) {
                pool.options.put("per-datagram", "true");
            }
            return pool;
        }));
    }

    private static Server server(Directive origin, String address) {
        if (address.startsWith("unix:")) {
            throw new Unsupported("Weir sends to IP addresses, not to local sockets; let the server listen on a port");
        }
        if (Patterns.matches(address, "https?://.*")) {
            throw new Unsupported(Remarks.NO_HTTP);
        }
        if (address.contains("$")) {
            throw origin.invalid("nginx expands no variable in '" + address
                    + "'; if this file is a template, import the output of envsubst");
        }
        int colon = address.lastIndexOf(':');
        if (colon < 0) {
            throw origin.invalid("'" + address + "' has no port, and there is no upstream of that name");
        }
        Server server = new Server(origin);
        server.setHost(address.substring(0, colon));
        server.port = origin.port(address.substring(colon + 1));
        return server;
    }

    private void read(Directive upstream, Pool pool, Usage use) {
        if (upstream.block.stream().noneMatch(inner -> inner.is("server|state|.*_by_lua.*"))) {
            draft.remarks.addError(upstream.invalid("this upstream has no server"));
        }
        pool.options.put("algorithm", ":round-robin");
        SequencedSet<String> breakers = new LinkedHashSet<>();
        Directive.readEach(upstream.block, directive -> {
            switch (directive.keyword()) {
                case "server" -> pool.servers.add(readServer(directive, breakers));
                case "least_conn" -> pool.options.put("algorithm", ":least-connections");
                case "least_time" -> {
                    pool.options.put("algorithm", ":least-connections");
                    directive.differs("Weir counts connections, and does not measure response times");
                }
                case "random" ->
                    pool.options.put("algorithm", directive.words.size() > 1 ? ":least-connections" : ":maglev");
                case "hash" -> readHash(directive, pool);
                case "zone", "resolver_timeout" -> directive.ignore();
                case "check" -> {}
                default -> directive.reportUnknown();
            }
        });
        upstream.all("check")
                .findFirst()
                .or(use::healthCheck)
                .ifPresent(check -> check.read(() -> readCheck(check, pool, use)));
        if (pool.servers.size() > 1) {
            addFailover(pool, use, breakers);
        } else if (pool.servers.stream().noneMatch(Server::isNamed)) {
            pool.options.keySet().retainAll(Set.of("mode"));
        }
    }

    private static void readHash(Directive hash, Pool pool) {
        String key = hash.word(1).replaceAll("[{}]", "");
        if (key.contains("$remote_port")) {
            pool.options.put("algorithm", ":maglev");
        } else if (Patterns.matches(key, "\\$(binary_)?remote_addr")) {
            pool.hashClientAddress();
        } else {
            throw new Unsupported(Remarks.ONLY_CLIENT_HASH);
        }
    }

    /** Converts a server line. Its max_fails and fail_timeout become a circuit breaker, added to {@code breakers}. */
    private Server readServer(Directive line, Set<String> breakers) {
        Optional<String> service = line.from(2).stream()
                .filter(parameter -> parameter.startsWith("service="))
                .map(parameter -> parameter.substring("service=".length()))
                .findFirst();
        Server server = service.isPresent() ? new Server(line) : server(line, line.word(1));
        int maxFails = 1;
        long failTimeout = 10_000;
        for (String parameter : line.from(2)) {
            String value = parameter.substring(parameter.indexOf('=') + 1);
            switch (parameter.replaceFirst("=.*", "=")) {
                case "weight=" -> server.weight = line.number(value);
                case "max_conns=" -> server.maxConnections = line.number(value);
                case "max_fails=" -> maxFails = line.number(value);
                case "fail_timeout=" -> failTimeout = NginxReader.millis(line, value);
                case "slow_start=" -> draft.slowStart(line, NginxReader.millis(line, value));
                case "backup" -> server.isBackup = true;
                case "resolve" -> server.isOptional = server.isNamed();
                case "down", "service=" -> {}
                default -> throw line.invalid("'" + parameter + "' is not a server parameter; is a ';' missing?");
            }
        }
        service.ifPresent(
                name -> server.useSrv((name.contains(".") ? name : "_" + name + "._tcp") + "." + line.word(1)));
        if (line.words.contains("down")) {
            server.weight = 0;
        }
        long window = Math.clamp(failTimeout, SettingLimits.MIN_CIRCUIT_WINDOW_MS, SettingLimits.MAX_CIRCUIT_PERIOD_MS);
        String breaker = "{:enabled true :error-threshold " + Math.min(maxFails, SettingLimits.MAX_CIRCUIT_ERRORS)
                + " :min-requests 1 :error-rate-threshold 0.01\n" + " ".repeat("   :circuit-breaker {".length())
                + ":window-size-ms " + window + " :reset-timeout-ms " + window + "}";
        breakers.add(maxFails == 0 || failTimeout == 0 ? "" : breaker);
        return server;
    }

    /** Imports nginx's passive health checks as Weir's retry and circuit breaker options. */
    private void addFailover(Pool pool, Usage use, SequencedSet<String> breakers) {
        int retries = Math.min((use.tries() == 0 ? pool.servers.size() : use.tries()) - 1, ProxyOption.MAX_RETRIES);
        boolean hasBackups = pool.servers.stream().anyMatch(server -> server.isBackup);
        if (use.isUdp()) {
            pool.origin.differs(
                    Effect.SERVER_DOWN,
                    "a dead server keeps receiving datagrams until a check fails; give the proxy a :health-check of :type :dns, :udp or :ping");
        } else {
            if (retries > 0) {
                pool.options.put("retries", String.valueOf(retries));
            }
            if (!breakers.getFirst().isEmpty()) {
                pool.options.put("circuit-breaker", breakers.getFirst());
            }
            if (breakers.size() > 1) {
                pool.origin.differs("all servers have the max_fails and fail_timeout of the first");
            }
        }
        if (hasBackups) {
            pool.options.put("use-backups", ":all");
        }
        if (hasBackups && pool.servers.getFirst().check.isEmpty()) {
            pool.origin.differs(
                    "a backup serves only after the other servers have failed their checks, so Weir checks them every second");
            Map<String, String> keys = new LinkedHashMap<>(Map.of("type", use.isUdp() ? ":udp" : ":tcp"));
            draft.addTiming(keys, pool.origin, 1000, 1000, 1, 1);
            pool.servers.forEach(server -> server.check = keys);
        }
    }

    /** Converts "health_check" (nginx Plus) or "check" (Tengine). Tengine's times are in milliseconds. */
    private void readCheck(Directive check, Pool pool, Usage use) {
        boolean isPlus = check.is("health_check");
        Map<String, String> params = new HashMap<>();
        check.from(1).forEach(word -> params.put(Patterns.remove(word, "=.*"), word.substring(word.indexOf('=') + 1)));
        String type = params.getOrDefault("type", use.isUdp() ? "udp" : "tcp");
        if (params.containsKey("match") || !Patterns.matches(type, "tcp|udp")) {
            check.breaks("only the connection is checked; write what is sent and expected into the :health-check");
        }
        Map<String, String> keys = new LinkedHashMap<>(Map.of("type", type.equals("udp") ? ":udp" : ":tcp"));
        Optional.ofNullable(params.get("port")).ifPresent(port -> keys.put("port", String.valueOf(check.port(port))));
        long interval = isPlus
                ? NginxReader.millis(check, params.getOrDefault("interval", "5"))
                : check.number(params.getOrDefault("interval", "30000"));
        long timeout = isPlus ? Math.min(interval, 5000) : check.number(params.getOrDefault("timeout", "1000"));
        int rise = check.number(isPlus ? params.getOrDefault("passes", "1") : params.getOrDefault("rise", "2"));
        int fall = check.number(isPlus ? params.getOrDefault("fails", "1") : params.getOrDefault("fall", "5"));
        draft.addTiming(keys, check, interval, timeout, rise, fall);
        pool.servers.forEach(server -> server.check = keys);
    }
}
