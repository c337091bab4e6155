// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Stream;

/** An HAProxy frontend, backend or listen section, including the directives that it inherits from its defaults. */
final class HaproxySection {

    private static final Set<String> IGNORED = Patterns.keywords("""
            log log-format log-format-sd log-tag log-steps error-log-format unique-id-format description id guid enabled stats backlog bind-process
            capture declare errorfile errorfiles errorloc errorloc302 errorloc303 fullconn grace hash-type hash-balance-factor http-reuse
            max-keep-alive-queue load-server-state-from-file server-state-file-name clitcpka-cnt clitcpka-idle clitcpka-intvl srvtcpka-cnt
            srvtcpka-idle srvtcpka-intvl http-error""");
    private static final Set<String> IGNORED_OPTIONS = Patterns.keywords("""
            tcplog httplog httpslog dontlognull dontlog-normal log-health-checks log-separate-errors logasap tcpka clitcpka srvtcpka abortonclose
            contstats socket-stats splice-auto splice-request splice-response tcp-smart-accept tcp-smart-connect nolinger independent-streams
            http-server-close httpclose forceclose http-keep-alive http-pretend-keepalive http-no-delay http-tunnel http-use-htx http-buffer-request
            http-ignore-probes accept-invalid-http-request accept-invalid-http-response idle-close-on-response prefer-last-server persist""");
    private static final String HTTP_KEYWORDS = """
            (?x) http-(response|after-response|send-name-header) | cookie | appsession | dynamic-cookie-key | compression | (req|rsp)i?(add|del|rep|setbe)
            | redirect | unique-id-header | monitor(-uri|-net)? | (force|ignore)-persist | use-fcgi-app | retry-on
            | forwardfor | forwarded | originalto | checkcache | http_proxy""";
    private static final String LOCAL_SOCKET = "(/|(unix|uxst|uxdg|abnsz?|fd|sockpair)@).*";
    private static final long NO_TIMEOUT = Long.MAX_VALUE;

    private final Draft draft;
    private final Directive section;
    private final HaproxyFile file;
    private final HaproxyRules rules;
    private final HaproxyPool pool;
    private final List<ImportedListener> listeners = new ArrayList<>();
    private final Map<String, String> options = new LinkedHashMap<>();

    private final Map<String, Directive> httpOptions = new LinkedHashMap<>();
    private final Map<String, Long> timeouts = new HashMap<>();
    private Optional<Directive> modeLine = Optional.empty();
    private Optional<Directive> maxconnLine = Optional.empty();
    private boolean isHttp;
    private boolean isDisabled;

    HaproxySection(Draft draft, Directive section, List<Directive> directives, HaproxyFile file) {
        this.draft = draft;
        this.section = section;
        this.file = file;
        this.rules = new HaproxyRules(draft, file);
        this.pool = new HaproxyPool(draft, section);
        Directive.select(directives, "mode")
                .forEach(mode -> isHttp = mode.wordOr(1, "").equals("http"));
        if (section.words.size() > 2 && section.word(2).contains(":")) {
            section.read(() -> readBind(section, 2));
        }
        Directive.readEach(Directive.select(directives, "acl"), rules.conditions::declare);
        Directive.readEach(directives, this::read);
        rules.finish();
        httpOptions.values().forEach(this::reportHttp);
        if (!section.is("frontend")) {
            pool.finish(timeouts, isHttp);
        }
    }

    private void read(Directive line) {
        if (section.is("frontend") && line.is("server(-template)?")) {
            throw line.invalid("a frontend has no servers; move this line to a backend, or make the section a listen");
        }
        if (section.is("backend") && line.is("bind|(use|default)_backend")) {
            if (section.block.contains(line)) { // warn only if the line is not inherited from "defaults"
                line.differs("HAProxy ignores this in a backend too; move it to a frontend, or remove it");
            }
            return;
        }
        switch (line.keyword()) {
            case "bind" -> readBind(line, 1);
            case "mode" -> readMode(line);
            case "option" -> readOption(line, line.word(1), true);
            case "no", "default" -> {
                if (line.word(1).equals("option")) {
                    readOption(line, line.word(2), false);
                } else if (line.word(1).equals("log")) {
                    line.ignore();
                } else {
                    line.reportUnknown();
                }
            }
            case "timeout" -> readTimeout(line, line.word(1), line.word(2));
            case "clitimeout", "srvtimeout", "contimeout" -> readTimeout(line, line.keyword(), line.word(1));
            case "maxconn" -> maxconnLine = Optional.of(line);
            case "disabled" -> isDisabled = true;
            case "rate-limit" ->
                throw new Unsupported(
                        "Weir limits the rate per client and per server, not per listener; set :rate-limits");
            case "email-alert" -> line.differs(Remarks.NO_MAIL);
            default -> {
                if (IGNORED.contains(line.keyword())) {
                    line.ignore();
                } else if (line.is(HTTP_KEYWORDS)) {
                    reportHttp(line);
                } else if (!rules.read(line, isHttp) && !pool.read(line)) {
                    line.reportUnknown();
                }
            }
        }
    }

    private void readMode(Directive line) {
        if (!line.word(1).matches("tcp|http|health|log|spop")) {
            throw line.invalid("'" + line.word(1) + "' is not a valid mode");
        }
        modeLine = Optional.of(line);
    }

    /** Reports an HTTP-only directive. In "mode tcp" the directive is ignored, as it is in HAProxy. */
    private void reportHttp(Directive line) {
        if (isHttp && line.is("monitor-uri")) {
            line.breaks("the servers would get this request; " + Remarks.USE_READY);
        } else if (isHttp) {
            String advice = "; :proxy-protocol or :mode :nat gives them the client's address";
            line.breaks(Remarks.NO_HTTP + (line.words.contains("forwardfor") ? advice : ""));
        } else {
            line.ignore();
        }
    }

    private void readOption(Directive line, String name, boolean isOn) {
        if (Patterns.matches(name, HTTP_KEYWORDS)) {
            httpOptions.compute(name, (_, _) -> isOn ? line : null);
        } else if (IGNORED_OPTIONS.contains(name)) {
            line.ignore();
        } else if (!pool.readOption(line, name, isOn) && isOn) {
            line.reportUnknown();
        }
    }

    private void readTimeout(Directive line, String keyword, String time) {
        String name = Map.of("clitimeout", "client", "srvtimeout", "server", "contimeout", "connect")
                .getOrDefault(keyword, keyword);
        if (!name.matches(
                "client(-fin|-hs)?|server(-fin)?|tunnel|connect|check|queue|tarpit|http-request|http-keep-alive")) {
            throw line.invalid("there is no timeout '" + name + "'");
        }
        timeouts.put(name, HaproxyReader.millis(line, time));
        if (!name.matches("client|server|tunnel|check")) {
            line.ignore();
        }
    }

    private void readBind(Directive line, int first) {
        String device = "";
        boolean isDual = true; // by default, Linux lets an IPv6 socket accept IPv4 too (bindv6only = 0)
        for (int i = first + 1; i < line.words.size(); i++) {
            String option = line.word(i);
            switch (option) {
                case "interface" -> device = line.word(++i);
                case "v6only" -> isDual = false;
                case "v4v6", "transparent", "tfo", "defer-accept" -> {}
                case "name", "id", "process", "thread", "shards", "nice", "mode", "user", "group" -> i++;
                case "backlog", "tcp-ut", "alpn", "proto" -> i++;
                case "maxconn", "mss" ->
                    line.differs("Weir has no " + option + " " + line.word(++i) + " for a listener");
                case "accept-proxy" -> line.breaks(Remarks.NO_PROXY_HEADER);
                default -> {
                    String unknown = "its option '" + option
                            + "' is unknown to the importer, and may affect routing or security; remove it if it is not needed";
                    line.breaks(line.words.contains("ssl") ? Remarks.NO_TLS : unknown);
                    i = line.words.size();
                }
            }
        }
        for (String socket : line.word(first).split(",", -1)) {
            int colon = socket.lastIndexOf(':');
            if (Patterns.matches(socket, LOCAL_SOCKET) || socket.startsWith("quic")) {
                line.breaks(
                        "Weir listens on TCP and UDP ports, and does not terminate connections; keep this listener on the old load balancer");
            } else if (colon < 0) {
                throw line.invalid("'" + socket + "' has no port");
            } else {
                String host = socket.substring(0, colon).replaceFirst("^(ipv|tcp)[46]?@", "");
                IpAddress address = host.isEmpty() && socket.matches("(ipv|tcp)6@.*")
                        ? ImportedListener.ANY_V6
                        : ImportedListener.address(line, host);
                PortRange ports = line.ports(socket.substring(colon + 1));
                listeners.addAll(new ImportedListener(line, address, ports, Protocol.TCP, device).perFamily(isDual));
            }
        }
    }

    private Optional<Pool> poolOf(Connection connection) {
        return isDisabled || rules.rejects(connection)
                ? Optional.empty()
                : Optional.of(pool.select(rules.serverOf(connection)));
    }

    void addService() {
        if (isDisabled || listeners.isEmpty()) {
            section.differs(
                    "it is left out as a listener, because it is disabled or has no bind that could be imported");
            return;
        }
        Map<Directive, HaproxySection> backends = new HashMap<>();
        rules.backends().forEach(backend -> backends.put(backend, file.section(backend)));
        MatchKeys matchKeys = new MatchKeys();
        List<HaproxySection> parts =
                Stream.concat(Stream.of(this), backends.values().stream()).toList();
        for (HaproxySection part : parts) {
            matchKeys.addAll(part.rules.conditions.matchKeys);
            if (part.isHttp && (part == this || !isHttp)) {
                part.modeLine.ifPresent(line -> line.differs(
                        Effect.OWN_PAGE, "Weir balances connections, not requests, and sends no error pages"));
            }
        }
        putIdleTimeout(parts);
        rules.inspectDelay.ifPresent(millis -> options.put("hello-timeout-ms", Draft.helloTimeout(millis)));
        maxconnLine.ifPresent(
                line -> line.differs(
                        "Weir limits the connections of each server, not of a listener; give the targets :max-connections if they need it"));
        Routing.Rules router = connection -> rules.rejects(connection)
                ? Optional.empty()
                : rules.backendOf(connection).map(backends::get).orElse(this).poolOf(connection);
        Function<ImportedListener, Routing> routings = listener -> Routing.of(listener, matchKeys, router, section);
        draft.add(section, section.word(1), listeners, routings, options, matchKeys.files);
    }

    /**
     * Sets the proxy's idle timeout. HAProxy has a timeout per backend and Weir has one per proxy, so this method takes
     * the longest. If any backend has no timeout, idle connections are not reset.
     */
    private void putIdleTimeout(List<HaproxySection> parts) {
        TreeSet<Long> times = new TreeSet<>();
        parts.stream().filter(part -> !part.section.is("frontend")).forEach(part -> times.add(idleMillis(part)));
        Optional.ofNullable(times.lower(NO_TIMEOUT)).ifPresent(longest -> options.putAll(Draft.idleTimeout(longest)));
        if (times.contains(NO_TIMEOUT)) {
            options.remove("on-idle");
        }
    }

    /**
     * Converts HAProxy's timeouts to Weir's single idle timeout. In HTTP mode, HAProxy has a timeout for each stage of
     * a request. Weir does not parse HTTP and cannot tell the stages apart, so it takes the longest timeout.
     */
    private long idleMillis(HaproxySection backend) {
        long client = timeoutMillisOr("client", NO_TIMEOUT);
        long server = backend.timeoutMillisOr("server", NO_TIMEOUT);
        if (isHttp || backend.isHttp) {
            long keepAlive =
                    Math.max(timeoutMillisOr("http-keep-alive", 0), backend.timeoutMillisOr("http-keep-alive", 0));
            return Math.max(Math.max(client, server), Math.max(backend.timeoutMillisOr("tunnel", 0), keepAlive));
        }
        return backend.timeoutMillisOr("tunnel", Math.min(client, server));
    }

    /** HAProxy treats a timeout of 0 as unset. */
    private long timeoutMillisOr(String name, long fallback) {
        long millis = timeouts.getOrDefault(name, 0L);
        return millis > 0 ? millis : fallback;
    }
}
