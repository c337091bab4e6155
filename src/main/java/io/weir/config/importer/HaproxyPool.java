// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.ProxyOption;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Converts the servers and the balancing settings of an HAProxy backend. */
final class HaproxyPool {

    private static final Set<String> WITH_VALUE = Patterns.keywords("""
            weight maxconn inter rise fall port addr fastinter downinter slowstart on-marked-down on-marked-up on-error error-limit observe source usesrc
            track check-sni sni verify verifyhost ca-file crt cookie id guid maxqueue minconn resolvers resolve-prefer resolve-opts resolve-net
            init-addr init-state pool-max-conn pool-purge-delay pool-low-conn max-reuse tcp-ut proxy-v2-options alpn check-alpn check-proto proto
            ciphers ciphersuites ssl-min-ver ssl-max-ver agent-port agent-inter agent-send agent-addr redir namespace socks4 interface log-proto""");

    private static final Set<String> IGNORED = Patterns.keywords("""
            id guid maxqueue minconn resolvers resolve-prefer resolve-opts resolve-net init-state pool-max-conn pool-purge-delay pool-low-conn
            max-reuse tcp-ut cookie sni verifyhost crt alpn check-alpn check-proto ciphers ciphersuites ssl-min-ver ssl-max-ver agent-port
            agent-inter agent-send agent-addr on-error error-limit tfo enabled stick non-stick""");
    /** The server options that are converted, either here or in {@link HaproxyCheck}. */
    private static final Set<String> IMPORTED = Patterns.keywords("""
            weight maxconn backup check inter rise fall port addr check-ssl check-sni check-send-proxy verify ca-file send-proxy send-proxy-v2 source usesrc
            on-marked-down track init-addr""");

    private final Draft draft;
    private final Pool pool;
    private final HaproxyCheck check;
    private final Map<String, String> defaults = new LinkedHashMap<>();
    private final Map<Server, Map<String, String>> servers = new LinkedHashMap<>();
    private final Map<String, Server> byName = new HashMap<>();
    private final Map<Server, Pool> singleServerPools = new HashMap<>();
    private Optional<Directive> balance = Optional.empty();
    private Optional<Directive> stickTable = Optional.empty();
    private Optional<Directive> stickRule = Optional.empty();
    private int retries = 3;
    private boolean redispatches;

    HaproxyPool(Draft draft, Directive section) {
        this.draft = draft;
        this.pool = new Pool(section);
        this.check = new HaproxyCheck(draft);
    }

    /** Converts a directive if it configures servers or balancing. Returns false for any other directive. */
    boolean read(Directive line) {
        switch (line.keyword()) {
            case "server" -> readServer(line, 2);
            case "server-template" -> {
                line.differs("every address of the name becomes a target, regardless of the server count");
                readServer(line, 3);
            }
            case "default-server" -> readOptions(line, 1, defaults);
            case "source" -> readOptions(line, 0, defaults);
            case "balance" -> balance = Optional.of(line);
            case "retries" -> retries = line.number(1);
            case "redispatch", "redisp" -> redispatches = true;
            case "stick-table" -> stickTable = Optional.of(line);
            case "stick" -> readStick(line);
            case "http-check", "tcp-check", "external-check" -> check.add(line);
            default -> {
                return false;
            }
        }
        return true;
    }

    /** Converts an "option" line if it affects servers or their checks. Returns false for any other option. */
    boolean readOption(Directive line, String name, boolean isOn) {
        switch (name) {
            case "redispatch" -> redispatches = isOn && !line.wordOr(2, "").equals("0");
            case "allbackups" -> pool.options.compute("use-backups", (_, _) -> isOn ? ":all" : null);
            default -> {
                return check.readOption(line, name, isOn);
            }
        }
        return true;
    }

    private void readStick(Directive line) {
        if (Patterns.matches(line.word(2), "src(,ipmask\\([0-9,.]+\\))?")
                && !line.words.contains("if")
                && !line.words.contains("unless")) {
            stickRule = Optional.of(line);
        } else if (Patterns.matches(line.word(2), "(re[qs]\\.)?payload_lv\\(43,1\\)")) {
            line.differs(
                    "a resumed TLS session may go to another server, which then needs a full handshake; set :session-persistence true to avoid that");
        } else if (line.word(2).equals("dst")) {
            line.breaks("this keeps all clients on one server; make the others :backup, and set :failback false");
        } else {
            throw new Unsupported(
                    "Weir's persistence uses only the client's address; set :session-persistence if that is enough");
        }
    }

    private void readOptions(Directive line, int first, Map<String, String> options) {
        for (int i = first; i < line.words.size(); i++) {
            String name = line.word(i);
            String value = WITH_VALUE.contains(name) ? line.word(++i) : "";
            if (name.startsWith("no-")) {
                options.remove(name.substring("no-".length()));
                continue;
            }
            if (Patterns.matches(name, "weight|maxconn|rise|fall|port")) {
                line.number(value);
            } else if (Patterns.matches(name, "(fast|down)?inter|slowstart")) {
                HaproxyReader.millis(line, value);
            }
            options.put(name, value);
            reportOption(line, name, value);
        }
    }

    private void reportOption(Directive line, String option, String value) {
        switch (option) {
            case "fastinter", "downinter" -> line.differs("Weir checks at one interval, whatever the server's state");
            case "slowstart" -> draft.slowStart(line, HaproxyReader.millis(line, value));
            case "disabled" -> line.differs("this server gets weight 0; raise the weight to send it traffic");
            case "observe" ->
                line.differs("Weir uses a circuit breaker instead, which counts refused and unanswered connections");
            case "on-marked-up" ->
                line.differs(
                        "connections stay with a backup when the others return; set :failback false to keep all of them there");
            case "ssl" -> line.breaks(Remarks.NO_TLS);
            case "agent-check" ->
                line.breaks("Weir has no agent checks; let the agent call 'weir drain' or 'weir target weight'");
            default -> {
                if (!IGNORED.contains(option) && !IMPORTED.contains(option)) {
                    line.breaks("its option '" + option
                            + "' is not imported, and may affect routing or security; remove it if it is not needed");
                }
            }
        }
    }

    private void readServer(Directive line, int addressIndex) {
        String name = line.word(1);
        String address = Patterns.remove(line.word(addressIndex), "^(ipv|tcp)[46]?@");
        if (Patterns.matches(address, "(/|\\w+@).*")) {
            throw new Unsupported("Weir sends to IP addresses, not to local sockets; let the server listen on a port");
        }
        int colon = address.endsWith("]") ? -1 : address.lastIndexOf(':');
        String host = colon < 0 ? address : address.substring(0, colon);
        String port = colon < 0 ? "" : address.substring(colon + 1);
        if (Patterns.matches(host, "|\\*|0\\.0\\.0\\.0")) {
            throw new Unsupported("Weir needs the server's own address or a name with A or AAAA records; write one");
        }
        Server server = new Server(line);
        server.name = name;
        server.setHost(host);
        if (Patterns.matches(port, "[+-].*")) {
            server.portOffset = line.number(port.substring(1)) * (port.startsWith("-") ? -1 : 1);
        } else if (!Patterns.matches(port, "0?")) {
            server.port = line.port(port);
        }
        Map<String, String> options = new HashMap<>(defaults);
        readOptions(line, addressIndex + 1, options);
        server.weight = options.containsKey("disabled") && !line.words.contains("enabled")
                ? 0
                : line.number(options.getOrDefault("weight", "1"));
        server.isBackup = options.containsKey("backup");
        if (host.startsWith("_")) {
            server.useSrv(host);
            server.isOptional = true; // like HAProxy, start even if the SRV name does not resolve
            line.differs("Weir takes the records' weights unscaled, and uses all but the lowest priority as backups");
        } else if (server.isNamed()) {
            readInitAddr(server, options.getOrDefault("init-addr", "libc"));
        }
        server.maxConnections = line.number(options.getOrDefault("maxconn", "0"));
        servers.put(server, options);
        byName.putIfAbsent(name, server);
        pool.servers.add(server);
    }

    private void readInitAddr(Server server, String methods) {
        for (String method : methods.split(",", -1)) {
            server.isOptional |= !Patterns.matches(method, "last|libc");
            if (!Patterns.matches(method, "last|libc|none")) {
                server.origin.differs(
                        "while its name has no address it gets no clients, and the address of init-addr is not used; add that as a :backup");
            }
        }
    }

    /**
     * Completes the pool. Call this after the whole section is read, as a directive can affect earlier server lines.
     */
    void finish(Map<String, Long> timeouts, boolean isHttp) {
        pool.options.put("mode", ":full-nat");
        servers.forEach(
                (server, options) -> server.origin.read(() -> server.check = check.convert(server, options, timeouts)));
        setForAllServers("proxy-protocol", options -> {
            String v1 = options.containsKey("send-proxy") ? ":v1" : "";
            return options.containsKey("send-proxy-v2") ? ":v2" : v1;
        });
        setForAllServers("on-unhealthy", options -> options.containsKey("on-marked-down") ? ":reset" : "");
        setForAllServers("mode", options -> options.containsKey("usesrc") ? ":nat" : ":full-nat");
        setForAllServers("source-addresses", options -> {
            if (!options.containsKey("source") || options.containsKey("usesrc")) {
                return "";
            }
            String source = options.get("source").replaceFirst("^([0-9.]+):.*", "$1");
            return source.equals("0.0.0.0") ? "" : Forms.strings(List.of(source));
        });
        if (servers.values().stream().anyMatch(options -> options.containsKey("observe"))) {
            pool.options.put("circuit-breaker", "{:enabled true}");
        }
        if (pool.servers.stream().anyMatch(server -> server.maxConnections > 0)) {
            pool.origin.differs("Weir has no queue: while all servers are at maxconn, new clients are not served");
        }
        if (pool.servers.size() > 1 || pool.servers.stream().anyMatch(Server::isNamed)) {
            pool.options.put("algorithm", ":round-robin");
            balance.ifPresent(line -> line.read(() -> readBalance(line, isHttp)));
            stickRule.ifPresent(line -> line.read(() -> readPersistence(line)));
            if (redispatches && retries > 0) {
                pool.options.put("retries", String.valueOf(Math.min(retries, ProxyOption.MAX_RETRIES)));
            }
        }
        if (stickRule.isEmpty()) {
            stickTable.ifPresent(Directive::ignore);
        }
    }

    /**
     * Converts an option that HAProxy sets per server but Weir sets per proxy. Uses the first server's value, and
     * reports each server whose value differs. If the value is empty, the key is not set.
     */
    private void setForAllServers(String key, Function<Map<String, String>, String> value) {
        String first = servers.values().stream().findFirst().map(value).orElse("");
        servers.forEach((server, options) -> {
            if (!value.apply(options).equals(first)) {
                server.origin.breaks(
                        "all servers of a proxy have the :" + key + " of the first server; use the same value for all");
            }
        });
        if (!first.isEmpty()) {
            pool.options.put(key, first);
        }
    }

    private void readBalance(Directive line, boolean isHttp) {
        String algorithm = line.wordOr(1, "roundrobin").replaceFirst("\\(.*", "");
        switch (algorithm.equals("hash") && line.word(2).equals("src") ? "source" : algorithm) {
            case "roundrobin", "static-rr" -> {}
            case "leastconn" -> pool.options.put("algorithm", ":least-connections");
            case "random" -> pool.options.put("algorithm", ":maglev");
            case "source" -> pool.hashClientAddress();
            case "first" -> {
                pool.markRestAsBackups();
                if (pool.servers.getFirst().maxConnections > 0) {
                    throw new Unsupported(
                            "the next server takes over when one has failed, not when it is full; choose :least-connections instead of the backups");
                }
            }
            case "uri", "url_param", "hdr" -> {
                if (isHttp) { // in TCP mode, HAProxy replaces these HTTP algorithms with round robin
                    throw new Unsupported(Remarks.NO_HTTP);
                }
            }
            case "rdp-cookie" ->
                throw new Unsupported(
                        "Weir does not read the RDP cookie; set :session-persistence {:timeout-sec 28800} to keep each client's address with its server");
            case "hash" -> throw new Unsupported(Remarks.ONLY_CLIENT_HASH);
            default -> throw line.invalid("'" + algorithm + "' is not a known algorithm");
        }
    }

    private void readPersistence(Directive rule) {
        Optional<Long> expiry =
                stickTable.flatMap(line -> line.valueOf("expire").map(time -> HaproxyReader.millis(line, time)));
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("timeout-sec", Draft.seconds(expiry.orElse(ProxyOption.MAX_TIMEOUT_SECONDS * 1000L)));
        if (expiry.isEmpty()) {
            rule.differs(
                    "this backend sets no expiry, so clients are stored for a week; change :timeout-sec if you like");
        }
        Matcher mask = Pattern.compile("\\(([0-9.]+)").matcher(rule.word(2));
        if (mask.find()) {
            int length = MatchKeys.prefix(rule, "0.0.0.0/" + mask.group(1)).prefixLength();
            keys.put("prefix-v4", String.valueOf(length));
        }
        String group = rule.valueOf("table").orElse(pool.origin.word(1));
        keys.put("group", Forms.string(Forms.uniqueName(group, new HashMap<>())));
        pool.options.put("session-persistence", Forms.map(keys));
    }

    Pool select(Optional<String> serverName) {
        Server server = serverName.map(byName::get).orElse(null);
        return server == null ? pool : singleServerPools.computeIfAbsent(server, pool::withOnly);
    }
}
