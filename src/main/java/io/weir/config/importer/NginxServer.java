// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** A {@code server} block of nginx's stream module, including the directives that it inherits. */
final class NginxServer {

    private static final String IGNORED = """
            (?x) access_log | error_log | log_format | open_log_file_cache | resolver_timeout | tcp_nodelay | preread_buffer_size | status_zone | (variables|map|server_names)_hash_.* | limit_conn_(zone|log_level|dry_run) | ssl_(?!preread).* | proxy_ssl_.* | set_real_ip_from
            | proxy_(buffer_size|connect_timeout|next_upstream_timeout|socket_keepalive|half_close|protocol_timeout|session_drop)""";
    private static final Set<String> SWITCHES =
            Patterns.keywords("proxy_protocol proxy_next_upstream proxy_ssl ssl_preread");
    private static final Set<String> SETTINGS = Patterns.keywords("""
            proxy_pass proxy_timeout proxy_requests proxy_responses proxy_next_upstream_tries proxy_bind preread_timeout
            health_check""");
    private static final long DEFAULT_PROXY_TIMEOUT_MS = 600_000;

    private final Draft draft;
    private final Directive server;
    private final NginxUpstreams upstreams;
    private final NginxVariables variables;
    private final List<ImportedListener> listeners = new ArrayList<>();
    private final Map<String, String> options = new LinkedHashMap<>();
    /** The directives that take a single value, by keyword. If a keyword is repeated, the last line applies. */
    private final Map<String, Directive> values = new HashMap<>();
    /** The allow (true) and deny (false) rules. */
    private final RuleList<Boolean> access = new RuleList<>();

    private Routing.Rules rules = _ -> Optional.empty();
    private boolean isParsed;

    NginxServer(Draft draft, Directive server, NginxUpstreams upstreams, Map<String, Directive> definitions) {
        this.draft = draft;
        this.server = server;
        this.upstreams = upstreams;
        this.variables = new NginxVariables(definitions);
    }

    void read(List<Directive> inherited) {
        List<Directive> applicable = new ArrayList<>(inherited);
        if (server.has("allow") || server.has("deny")) {
            applicable.removeIf(directive -> directive.is("allow|deny"));
        }
        Directive.readEach(applicable, this::readLine);
        Directive.readEach(server.block, this::readLine);
        if (!server.has("listen")) {
            throw server.invalid("this server has no listen");
        }
        if (isOn("proxy_ssl", false)) {
            values.getOrDefault("proxy_ssl", server).breaks(Remarks.NO_TLS);
        }
        Directive pass = values.get("proxy_pass");
        if (pass == null) {
            throw new Unsupported(
                    "it is left out, because it has no proxy_pass; keep this service on the old load balancer");
        }
        pass.read(() -> readProxyPass(pass));
    }

    private void readLine(Directive directive) {
        String keyword = directive.keyword();
        if (!directive.is(
                        "listen|set|server_name|health_check|.*log.*|ssl_.*|proxy_(ssl_.*|bind)|resolver|limit_conn.*|match|.*_by_lua.*|js_.*")
                && directive.words.size() > 2
                && !Patterns.matches(directive.word(1), "[0-9]+[a-z]+")) {
            throw directive.invalid("'" + keyword + "' has too many values; is a ';' missing?");
        }
        switch (keyword) {
            case "listen" -> readListen(directive);
            case "allow", "deny" -> readAccessRule(directive);
            case "set" -> variables.set(directive);
            case "server_name" -> directive.word(1);
            case "resolver" -> directive.differs(Remarks.RESOLVERS);
            case "limit_conn" ->
                throw new Unsupported(
                        "Weir limits the rate of a client's new connections, not their number; set :rate-limits");
            case "proxy_download_rate", "proxy_upload_rate" -> {
                if (!directive.word(1).equals("0")) {
                    throw new Unsupported("Weir does not limit bandwidth; do that on the servers");
                }
            }
            default -> {
                if (SWITCHES.contains(keyword) && !Patterns.matches(directive.word(1), "(?i)on|off")) {
                    throw directive.invalid("'" + keyword + "' must be on or off");
                }
                if (SWITCHES.contains(keyword) || SETTINGS.contains(keyword)) {
                    values.put(keyword, directive);
                } else if (Patterns.matches(keyword, IGNORED)) {
                    directive.ignore();
                } else {
                    directive.reportUnknown();
                }
            }
        }
    }

    private boolean isOn(String keyword, boolean fallback) {
        return value(keyword).map(line -> line.word(1).equalsIgnoreCase("on")).orElse(fallback);
    }

    private Optional<Directive> value(String keyword) {
        return Optional.ofNullable(values.get(keyword));
    }

    private void readListen(Directive listen) {
        String socket = listen.word(1);
        if (socket.startsWith("unix:")) {
            throw new Unsupported(
                    "Weir listens on TCP and UDP ports, not on local sockets; keep this listener on the old load balancer");
        }
        for (String option : listen.from(2)) {
            if (option.equals("ssl")) {
                listen.breaks(Remarks.NO_TLS);
            } else if (option.equals("proxy_protocol")) {
                listen.breaks(Remarks.NO_PROXY_HEADER);
            } else if (!Patterns.matches(
                    option,
                    "udp|reuseport|bind|deferred|default_server|(backlog|rcvbuf|sndbuf|fastopen|ipv6only|so_keepalive)=.*")) {
                throw listen.invalid("'" + option + "' is not an option of listen; is a ';' missing?");
            }
        }
        int colon = socket.lastIndexOf(':');
        IpAddress address = ImportedListener.address(listen, socket.substring(0, Math.max(colon, 0)));
        boolean isDual = listen.words.contains("ipv6only=off");
        Protocol protocol = listen.words.contains("udp") ? Protocol.UDP : Protocol.TCP;
        PortRange ports = listen.ports(socket.substring(colon + 1));
        listeners.addAll(new ImportedListener(listen, address, ports, protocol, "").perFamily(isDual));
    }

    private void readAccessRule(Directive rule) {
        List<Cidr> prefixes = switch (rule.word(1)) {
            case "all" -> ImportedListener.ALL_CLIENTS;
            case "unix:" -> List.of();
            default -> List.of(MatchKeys.prefix(rule, rule.word(1)));
        };
        access.add(Condition.ofClients(Set.copyOf(prefixes)), rule.is("allow"));
        variables.matchKeys.prefixes.addAll(prefixes);
    }

    private boolean isAllowed(Connection connection) {
        return access.firstMatch(connection).orElse(true);
    }

    private void readProxyPass(Directive pass) {
        variables.hasPreread = isOn("ssl_preread", false);
        Function<Connection, String> destination = variables.template(pass, pass.word(1));
        boolean isUdp = !listensOn(Protocol.TCP);
        boolean isPerDatagram = isPerDatagram();
        int tries = isOn("proxy_next_upstream", true)
                ? value("proxy_next_upstream_tries").map(line -> line.number(1)).orElse(0)
                : 1;
        NginxUpstreams.Usage use = new NginxUpstreams.Usage(isUdp, isPerDatagram, tries, value("health_check"));
        readOptions();
        rules = connection ->
                isAllowed(connection) ? upstreams.pool(pass, destination.apply(connection), use) : Optional.empty();
        isParsed = true;
    }

    /**
     * Whether nginx selects a server for each datagram. It does so with "proxy_requests 1", or with "proxy_responses 0"
     * and no request limit.
     */
    private boolean isPerDatagram() {
        if (!listensOn(Protocol.UDP)) {
            return false;
        }
        Optional<Directive> requests = value("proxy_requests").filter(limit -> limit.number(1) > 0);
        Directive limit = requests.orElse(values.get("proxy_responses"));
        if (limit == null) {
            return false;
        }
        if (limit.number(1) == (requests.isPresent() ? 1 : 0)) {
            return true;
        }
        limit.differs(
                "datagrams from one address and port keep their server until :udp-timeout-sec has passed; write :per-datagram true if each may go to another server");
        return false;
    }

    private boolean listensOn(Protocol protocol) {
        return listeners.stream().anyMatch(listener -> listener.protocol() == protocol);
    }

    Map<Object, ImportedListener> sockets() {
        Map<Object, ImportedListener> sockets = new LinkedHashMap<>();
        listeners.forEach(listener -> sockets.put(listener.socketKey(), listener));
        return sockets;
    }

    /**
     * Adds the proxies for this server block. Since nginx 1.25.5, several blocks can share a socket and are selected by
     * SNI.
     *
     * @param bySocket maps each socket to its server blocks, with the default server first
     */
    void addService(Map<Object, List<NginxServer>> bySocket) {
        if (!isParsed) {
            return;
        }
        Map<ImportedListener, List<NginxServer>> own = new LinkedHashMap<>();
        sockets().forEach((socket, listener) -> {
            List<NginxServer> blocks = bySocket.getOrDefault(socket, List.of(this));
            if (blocks.getFirst() == this) {
                own.put(listener, blocks);
            }
        });
        if (own.size() == listeners.size() && own.values().stream().allMatch(blocks -> blocks.size() == 1)) {
            server.all("server_name").forEach(Directive::ignore);
        }
        Directive pass = value("proxy_pass").orElseThrow();
        String name = upstreams.has(pass.word(1)) || listeners.isEmpty()
                ? pass.word(1)
                : "port-" + listeners.getFirst().ports();
        Function<ImportedListener, Routing> routings = key -> routing(key, Objects.requireNonNull(own.get(key)), pass);
        draft.add(server, name, List.copyOf(own.keySet()), routings, options, Map.of());
    }

    private Routing routing(ImportedListener listener, List<NginxServer> blocks, Directive pass) {
        if (blocks.size() == 1) {
            return Routing.of(listener, variables.matchKeys, rules, pass);
        }
        MatchKeys keys = new MatchKeys();
        record Named(NamePattern pattern, NginxServer server) {}
        List<Named> byName = new ArrayList<>();
        for (NginxServer other : blocks) {
            keys.addAll(other.variables.matchKeys);
            if (other != this && !other.server.has("server_name")) {
                other.server.breaks(
                        "this server is unreachable, because another server has its port; give it a server_name, or remove it");
            } else if (other != this && !isOn("ssl_preread", false)) {
                other.server.breaks(
                        "this server is unreachable, because the default server of its port lacks 'ssl_preread on'; add that");
            } else {
                other.names().forEach(pattern -> byName.add(new Named(pattern, other)));
            }
            if (!other.options.equals(options)) {
                other.server.breaks(
                        "it becomes a route, which has the timeouts, source and PROXY protocol of its port's default server; make them the same");
            }
        }
        byName.forEach(named -> keys.add(named.pattern));
        // Sort by nginx's precedence: exact names first, then wildcards from longest to shortest.
        byName.sort(Comparator.comparingInt(
                named -> named.pattern.isWildcard() ? -named.pattern.domain().length() : Integer.MIN_VALUE));
        RuleList<NginxServer> servers = new RuleList<>();
        byName.forEach(named -> servers.add(Condition.of(named.pattern), named.server));
        // nginx checks allow/deny before it has read the SNI name, so it always uses the default server's rules.
        Routing.Rules dispatch = connection -> servers.firstMatch(connection)
                .orElse(this)
                .rules
                .poolOf(connection)
                .filter(_ -> isAllowed(connection));
        return Routing.of(listener, keys, dispatch, pass);
    }

    private List<NamePattern> names() {
        List<NamePattern> names = new ArrayList<>();
        server.all("server_name")
                .forEach(line -> line.from(1).stream()
                        .filter(text -> !text.matches("_?"))
                        .forEach(text -> line.read(() -> names.add(NginxVariables.pattern(line, text, true)))));
        return names;
    }

    private void readOptions() {
        Directive bind = values.get("proxy_bind");
        if (bind != null && !bind.word(1).equals("off")) {
            bind.read(() -> {
                if (bind.word(1).startsWith("$remote_addr")) {
                    options.put("mode", ":nat");
                } else if (bind.word(1).contains("$")) {
                    throw new Unsupported("the source address is computed; write it as :source-addresses");
                } else {
                    IpAddress source = bind.address(bind.word(1).replaceFirst("^([0-9.]+):.*", "$1"));
                    options.put("source-addresses", Forms.strings(List.of(source)));
                }
            });
        }
        if (isOn("proxy_protocol", false)) {
            options.put("proxy-protocol", ":v1");
        }
        value("preread_timeout")
                .map(timeout -> NginxReader.millis(timeout, timeout.word(1)))
                .ifPresent(millis -> options.put("hello-timeout-ms", Draft.helloTimeout(millis)));
        Optional<Long> idle =
                value("proxy_timeout").map(timeout -> NginxReader.millis(timeout, String.join(" ", timeout.from(1))));
        if (listensOn(Protocol.TCP)) {
            options.putAll(Draft.idleTimeout(idle.orElse(DEFAULT_PROXY_TIMEOUT_MS)));
        }
        if (listensOn(Protocol.UDP)) {
            idle.ifPresent(millis -> options.put("udp-timeout-sec", Draft.seconds(millis)));
        }
    }
}
