// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.ProxyOption;
import io.weir.model.Spelling;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/** Converts the real servers and the scheduler of one keepalived virtual server. */
final class KeepalivedPool {

    private static final Set<String> IGNORED = Patterns.keywords("""
            nat_mask alpha omega ha_suspend warmup smtp_alert snmp_name inhibit_on_failure sorry_server_inhibit ip_family lthreshold sh-fallback
            mh-fallback flag-1 flag-3 log_all_failures nb_get_retry""");

    /**
     * Common keywords, for detecting typos. An unknown keyword that is one edit away from one of these is reported as a
     * typo. Other unknown keywords may come from a fork of keepalived, so they are reported as unsupported.
     */
    private static final Set<String> COMMON_KEYWORDS = Patterns.keywords(
            "weight nat_mask delay_loop lb_algo lb_kind protocol persistence_timeout inhibit_on_failure");

    private final Draft draft;
    private final Directive virtual;
    private final String name;
    private final Map<String, Directive> groups;
    private final Pool pool;
    private final KeepalivedCheck check;
    /** Maps each notify_up or notify_down directive to a {@code case} branch of the generated shell script. */
    private final Map<Directive, String> notifyCases = new LinkedHashMap<>();

    /** @param groups the top-level blocks of the keepalived file, with keys such as "local_address_group NAME" */
    KeepalivedPool(Draft draft, Directive virtual, String name, Map<String, Directive> groups) {
        this.draft = draft;
        this.virtual = virtual;
        this.name = name;
        this.groups = groups;
        this.pool = new Pool(virtual);
        this.check = new KeepalivedCheck(draft, virtual);
    }

    Pool read(List<ImportedListener> listeners) {
        pool.options.put("mode", ":nat");
        Directive.readEach(
                Directive.select(virtual.block, "lb_kind|lvs_method"), line -> pool.options.putAll(modeOptions(line)));
        Directive.readEach(virtual.block, line -> readLine(line, listeners));
        if (pool.servers.stream().filter(server -> !server.isBackup).count() > 1) {
            Directive scheduler = virtual.last("lb_algo|lvs_sched").orElse(virtual);
            scheduler.read(() -> readScheduler(scheduler));
        }
        pool.servers.sort(Comparator.comparing(server -> server.isBackup));
        virtual.last("persistence_timeout").ifPresent(this::readPersistence);
        virtual.last("quorum").ifPresent(this::readQuorum);
        if (!notifyCases.isEmpty()) {
            String script = notifyCases.values().stream()
                    .collect(Collectors.joining(" ", "case \"$WEIR_TARGET $WEIR_STATUS\" in ", " esac"));
            List<String> command = List.of("/bin/sh", "-c", script);
            notifyCases
                    .keySet()
                    .forEach(line -> pool.options.put("notify", draft.command(line, "notify-" + name, command)));
        }
        return pool;
    }

    private void readLine(Directive line, List<ImportedListener> listeners) {
        switch (line.keyword()) {
            case "real_server" -> readRealServer(line, listeners);
            case "sorry_server" -> addServer(line, listeners).isBackup = true;
            case "sorry_server_lvs_method" -> requireSameMethod(line);
            // These directives are converted elsewhere.
            case "protocol", "lb_kind", "lvs_method", "lb_algo", "lvs_sched", "sh-port", "mh-port", "flag-2" -> {}
            case "persistence_timeout", "persistence_granularity", "quorum" -> {}
            case "laddr_group_name" -> readSources(line);
            case "hysteresis" -> {
                if (check.number(line, 0) > 0) {
                    line.differs(
                            "Weir has no hysteresis: backups start and stop serving at the same number of servers");
                }
            }
            case "ops" -> {
                // "ops" (one-packet scheduling) chooses a server for each datagram. Ignore it for the hash schedulers
                // "sh" and "mh", because they send a client to the same server anyway.
                if (virtual.last("lb_algo|lvs_sched")
                        .filter(scheduler -> Patterns.matches(scheduler.wordOr(1, ""), "sh|mh"))
                        .isEmpty()) {
                    pool.options.put("per-datagram", "true");
                }
            }
            case "quorum_up", "quorum_down" ->
                throw new Unsupported(
                        "Weir runs programs when a server changes, not when a quorum does; let :notify or a vrrp_script do this");
            case "persistence_engine" ->
                throw new Unsupported(
                        "Weir's persistence uses the client's address, not the payload; keep this service on the old load balancer");
            default -> readOther(line);
        }
    }

    private void readOther(Directive line) {
        if (IGNORED.contains(line.keyword())) {
            line.ignore();
        } else if (!line.is(KeepalivedCheck.INHERITED)) {
            Spelling.mistyped(line.keyword(), COMMON_KEYWORDS)
                    .map(guess ->
                            "keepalived does not know this keyword, and ignores it too; '" + guess + "' may be meant")
                    .ifPresentOrElse(line::differs, line::reportUnknown);
        }
    }

    private Map<String, String> modeOptions(Directive line) {
        Map<String, String> keys = new LinkedHashMap<>();
        switch (line.word(1)) {
            case "NAT" -> keys.put("mode", ":nat");
            case "FNAT", "FULLNAT" -> keys.put("mode", ":full-nat");
            case "DR" -> keys.put("mode", ":dsr");
            case "TUN" -> {
                if (line.words.contains("gre")) {
                    throw new Unsupported(
                            "Weir supports only IPIP and GUE tunnels; configure one of those on the servers");
                }
                keys.put("mode", ":dsr");
                keys.put("encapsulation", line.words.contains("gue") ? ":gue" : ":ipip");
                line.valueOf("port").ifPresent(port -> keys.put("gue-port", String.valueOf(line.port(port))));
            }
            default ->
                line.differs(
                        "keepalived accepts NAT, DR and TUN only in capitals and falls back to NAT here, so Weir does too; for direct routing write :mode :dsr");
        }
        return keys;
    }

    private void requireSameMethod(Directive line) {
        if (!pool.options.entrySet().containsAll(modeOptions(line).entrySet())) {
            throw new Unsupported(
                    "all servers of a proxy use the same forwarding method; give this one the method of its virtual_server");
        }
    }

    /** Converts laddr_group_name, which lists the full NAT source addresses in keepalived forks such as DPVS. */
    private void readSources(Directive line) {
        Directive group = groups.get("local_address_group " + line.word(1));
        List<Directive> entries = group == null ? List.of() : group.block;
        List<IpAddress> addresses = entries.stream()
                .flatMap(entry -> KeepalivedVirtualServers.addresses(entry, entry.keyword()).stream())
                .toList();
        if (addresses.isEmpty() || addresses.size() > ProxyOption.SOURCES_OF_FAMILY) {
            line.differs(
                    "its group is not in the file or has more than 16 addresses, so Weir chooses the source address; list up to 16 as :source-addresses");
        } else {
            pool.options.put("source-addresses", Forms.strings(addresses));
        }
    }

    private Server addServer(Directive line, List<ImportedListener> listeners) {
        Server server = new Server(line);
        server.host = line.address(line.word(1)).toString();
        server.port = line.wordOr(2, "0").equals("0") ? 0 : line.port(line.word(2));
        int filePort = server.port;
        if (pool.options.containsValue(":dsr")) {
            if (filePort != 0
                    && listeners.stream().anyMatch(listener -> !listener.ports().equals(PortRange.of(filePort)))) {
                line.differs(
                        "direct routing keeps the port that the client asked for, in IPVS as in Weir; this port is used only for health checks");
            }
            server.port = 0;
        }
        PortRange ports = listeners.getFirst().ports();
        boolean isOnePort = ports.isOnePort()
                && listeners.stream().allMatch(other -> other.ports().equals(ports));
        server.check = check.convert(line, filePort, server.port == 0 && isOnePort ? ports.first() : server.port);
        pool.servers.add(server);
        return server;
    }

    private void readRealServer(Directive real, List<ImportedListener> listeners) {
        Server server = addServer(real, listeners);
        Directive.readEach(real.block, line -> {
            switch (line.keyword()) {
                case "weight" -> server.weight = (int) check.number(line, 1);
                case "uthreshold" -> server.maxConnections = (int) check.number(line, 0);
                case "lb_kind", "lvs_method" -> requireSameMethod(line);
                case "notify_up", "notify_down" -> {
                    String script = KeepalivedReader.words(line.word(1), false).stream()
                            .map(Forms::shellQuote)
                            .collect(Collectors.joining(" "));
                    String status = line.is("notify_up") ? "healthy" : "unhealthy";
                    String target = server.endpoint(server.port);
                    String pattern = server.port == 0 ? Forms.shellQuote(target + ":") + "*" : Forms.shellQuote(target);
                    notifyCases.put(line, pattern + "' " + status + "') exec " + script + ";;");
                }
                default -> {
                    if (!KeepalivedCheck.isChecker(line)) {
                        readOther(line);
                    }
                }
            }
        });
    }

    private void readScheduler(Directive line) {
        String scheduler = line == virtual ? "wlc" : line.word(1);
        if (Patterns.matches(scheduler, "rr|lc")) { // rr and lc treat all non-zero weights as equal.
            pool.servers.forEach(server -> server.weight = Math.min(server.weight, 1));
        }
        switch (scheduler) {
            case "rr", "wrr" -> pool.options.put("algorithm", ":round-robin");
            case "lc", "wlc" -> pool.options.put("algorithm", ":least-connections");
            case "sh", "mh" -> {
                if (virtual.last("sh-port|mh-port|flag-2").isEmpty()) {
                    pool.options.put("session-persistence", "true");
                }
            }
            case "fo" -> {
                pool.servers.sort(Comparator.comparing((Server server) -> server.isBackup)
                        .thenComparingInt(server -> -server.weight));
                pool.markRestAsBackups();
            }
            case "sed", "nq", "twos", "ovf", "lblc", "lblcr", "dh" -> {
                pool.options.put("algorithm", ":least-connections");
                line.differs("Weir selects the server with the fewest connections relative to its weight");
            }
            default -> {
                pool.options.put("algorithm", ":least-connections");
                line.differs("this is not an IPVS scheduler, so wlc applies, as in keepalived; correct it");
            }
        }
    }

    private void readPersistence(Directive line) {
        long seconds = (long) check.number(line, 360);
        if (seconds == 0) {
            return;
        }
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("timeout-sec", Draft.seconds(seconds * 1000));
        virtual.last("persistence_granularity")
                .ifPresent(mask -> mask.read(() -> {
                    if (mask.word(1).contains(".")) {
                        keys.put("prefix-v4", String.valueOf(MatchKeys.maskLength(mask, mask.word(1))));
                    } else {
                        keys.put("prefix-v6", String.valueOf(mask.number(1)));
                    }
                }));
        if (pool.servers.stream().anyMatch(server -> server.host.contains(":"))) {
            keys.putIfAbsent("prefix-v6", "128");
        }
        pool.options.put("session-persistence", Forms.map(keys));
    }

    /** Converts keepalived's quorum (a minimum total weight) to :min-targets (a minimum number of servers). */
    private void readQuorum(Directive line) {
        int minWeight = virtual.all("real_server")
                .map(real -> real.all("weight").findFirst())
                .mapToInt(weight -> weight.isPresent() ? (int) check.number(weight.get(), 1) : 1)
                .filter(weight -> weight > 0)
                .min()
                .orElse(1);
        int servers = Math.ceilDiv((int) check.number(line, 1), minWeight);
        if (servers > 1 && virtual.has("sorry_server")) {
            pool.options.put("min-targets", String.valueOf(Math.min(servers, Group.MAX_TARGETS)));
            line.differs("Weir counts servers, not weights, and the remaining servers serve together with the backup");
        } else {
            line.ignore();
        }
    }
}
