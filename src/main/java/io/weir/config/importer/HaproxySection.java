// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.ProxyOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** An HAProxy frontend, backend or listen section, including the directives that it inherits from its defaults. */
final class HaproxySection {

    private static final Set<String> IGNORED = Remarks.keywords("""
            log log-format log-format-sd log-tag log-steps error-log-format unique-id-format description id guid enabled stats backlog bind-process
            capture declare errorfile errorfiles errorloc errorloc302 errorloc303 fullconn grace hash-type hash-balance-factor http-reuse
            max-keep-alive-queue load-server-state-from-file server-state-file-name clitcpka-cnt clitcpka-idle clitcpka-intvl srvtcpka-cnt
            srvtcpka-idle srvtcpka-intvl http-error""");
    private static final Set<String> IGNORED_OPTIONS = Remarks.keywords("""
            tcplog httplog httpslog dontlognull dontlog-normal log-health-checks log-separate-errors logasap tcpka clitcpka srvtcpka abortonclose
            contstats socket-stats splice-auto splice-request splice-response tcp-smart-accept tcp-smart-connect nolinger independent-streams
            http-server-close httpclose forceclose http-keep-alive http-pretend-keepalive http-no-delay http-tunnel http-use-htx http-buffer-request
            http-ignore-probes accept-invalid-http-request accept-invalid-http-response idle-close-on-response prefer-last-server persist""");
    private static final Pattern HTTP_KEYWORDS = Pattern.compile("""
            (?x) http-(response|after-response|send-name-header) | cookie | appsession | dynamic-cookie-key | compression | (req|rsp)i?(add|del|rep|setbe)
            | redirect | unique-id-header | monitor(-uri|-net)? | (force|ignore)-persist | use-fcgi-app | retry-on
            | forwardfor | forwarded | originalto | checkcache | http_proxy""");
    private static final Pattern LOCAL_SOCKET = Pattern.compile("(/|(unix|uxst|uxdg|abnsz?|fd|sockpair)@).*");
    private static final long NEVER = Long.MAX_VALUE;

    private final Draft draft;
    private final Remarks remarks;
    private final Directive section;
    private final HaproxyFile file;
    private final HaproxyRules rules;
    private final HaproxyPool pool;
    private final List<ImportedListener> listeners = new ArrayList<>();
    private final Map<String, String> options = new LinkedHashMap<>();
    /**
     * Directives that concern clients, such as maxconn. They matter only if the section has a listener. They are stored
     * by keyword, so that a later line replaces an earlier one.
     */
    private final Map<String, Directive> clientSideLines = new LinkedHashMap<>();

    private final Map<String, Directive> httpOptions = new LinkedHashMap<>();
    private final Map<String, Long> timeouts = new HashMap<>();
    private boolean isHttp;
    private boolean isDisabled;

    HaproxySection(Draft draft, Directive section, HaproxyFile file) {
        this.draft = draft;
        this.remarks = draft.remarks;
        this.section = section;
        this.file = file;
        this.rules = new HaproxyRules(draft, file);
        this.pool = new HaproxyPool(draft, section);
    }

    void read(List<Directive> directives) {
        directives.stream()
                .filter(line -> line.keyword().equals("mode"))
                .forEach(mode -> isHttp = mode.wordOr(1, "").equals("http"));
        if (section.words.size() > 2 && section.word(2).contains(":")) {
            remarks.read(section, () -> bind(section, 2));
        }
        rules.declareAcls(directives);
        remarks.each(directives, this::take);
        rules.finish();
        httpOptions.values().forEach(this::ofHttp);
        if (!section.keyword().equals("frontend")) {
            pool.finish(timeouts, isHttp);
        }
    }

    private void take(Directive line) {
        if (section.keyword().equals("frontend") && Patterns.matches(line.keyword(), "server(-template)?")) {
            throw line.refusal("a frontend has no servers; move this line to a backend, or make the section a listen");
        }
        if (section.keyword().equals("backend") && Patterns.matches(line.keyword(), "bind|(use|default)_backend")) {
            if (section.block.contains(line)) { // warn only if the line is not inherited from "defaults"
                remarks.differs(line, "HAProxy ignores this in a backend too; move it to a frontend, or remove it");
            }
            return;
        }
        switch (line.keyword()) {
            case "bind" -> bind(line, 1);
            case "mode" -> mode(line);
            case "option" -> option(line, line.word(1), true);
            case "no", "default" -> {
                if (line.word(1).equals("option")) {
                    option(line, line.word(2), false);
                } else if (line.word(1).equals("log")) {
                    remarks.meaningless(line);
                } else {
                    remarks.unknown(line);
                }
            }
            case "timeout" -> timeout(line, line.word(1), line.word(2));
            case "clitimeout", "srvtimeout", "contimeout" -> timeout(line, line.keyword(), line.word(1));
            case "maxconn" -> clientSideLines.put("maxconn", line);
            case "disabled" -> isDisabled = true;
            case "rate-limit" ->
                throw new Unsupported(
                        "Weir limits the rate per client and per server, not per listener; set :rate-limits");
            case "email-alert" -> remarks.differs(line, Remarks.NO_MAIL);
            default -> {
                if (IGNORED.contains(line.keyword())) {
                    remarks.meaningless(line);
                } else if (HTTP_KEYWORDS.matcher(line.keyword()).matches()) {
                    ofHttp(line);
                } else if (!rules.take(line, isHttp) && !pool.take(line)) {
                    remarks.unknown(line);
                }
            }
        }
    }

    private void mode(Directive line) {
        if (!line.word(1).matches("tcp|http|health|log|spop")) {
            throw line.refusal("'" + line.word(1) + "' is no mode");
        }
        clientSideLines.put("mode", line);
    }

    /**
     * Handles an HTTP directive, which Weir cannot apply. In "mode http", the directive is reported as breaking the
     * import. In "mode tcp", it is harmless, because HAProxy ignores it in that mode.
     */
    private void ofHttp(Directive line) {
        if (isHttp && line.keyword().equals("monitor-uri")) {
            remarks.breaks(line, "the servers would get this request; " + Remarks.USE_READY);
        } else if (isHttp) {
            remarks.breaks(
                    line,
                    Remarks.NO_HTTP
                            + (line.words.contains("forwardfor")
                                    ? "; :proxy-protocol or :mode :nat gives them the client's address"
                                    : ""));
        } else {
            remarks.meaningless(line);
        }
    }

    private void option(Directive line, String name, boolean isOn) {
        if (HTTP_KEYWORDS.matcher(name).matches()) {
            httpOptions.compute(name, (_, _) -> isOn ? line : null);
        } else if (IGNORED_OPTIONS.contains(name)) {
            remarks.meaningless(line);
        } else if (!pool.option(line, name, isOn) && isOn) {
            remarks.unknown(line);
        }
    }

    private void timeout(Directive line, String written, String time) {
        String name = Map.of("clitimeout", "client", "srvtimeout", "server", "contimeout", "connect")
                .getOrDefault(written, written);
        if (!name.matches(
                "client(-fin|-hs)?|server(-fin)?|tunnel|connect|check|queue|tarpit|http-request|http-keep-alive")) {
            throw line.refusal("there is no timeout '" + name + "'");
        }
        timeouts.put(name, HaproxyReader.millis(line, time));
        if (!name.matches("client|server|tunnel|check")) {
            remarks.meaningless(line);
        }
    }

    private void bind(Directive line, int first) {
        String device = "";
        boolean isDual = true; // by default, Linux lets an IPv6 socket accept IPv4 too (bindv6only = 0)
        for (int i = first + 1; i < line.words.size(); i++) {
            String option = line.word(i);
            switch (option) {
                case "interface" -> device = line.word(++i);
                case "v6only" -> isDual = false;
                case "v4v6", "transparent", "tfo", "defer-accept" -> {}
                case "name",
                        "id",
                        "process",
                        "thread",
                        "shards",
                        "backlog",
                        "nice",
                        "tcp-ut",
                        "mode",
                        "user",
                        "group",
                        "alpn",
                        "proto" -> i++;
                case "maxconn", "mss" ->
                    remarks.differs(line, "Weir has no " + option + " " + line.word(++i) + " for a listener");
                case "accept-proxy" -> remarks.breaks(line, Remarks.NO_PROXY_HEADER);
                default -> {
                    remarks.breaks(
                            line,
                            line.words.contains("ssl")
                                    ? Remarks.NO_TLS
                                    : "its option '" + option
                                            + "' is unknown to the importer, and may affect routing or security; remove it if it is not needed");
                    i = line.words.size();
                }
            }
        }
        for (String place : line.word(first).split(",", -1)) {
            int colon = place.lastIndexOf(':');
            if (LOCAL_SOCKET.matcher(place).matches() || place.startsWith("quic")) {
                remarks.breaks(
                        line,
                        "Weir listens on TCP and UDP ports, and does not terminate connections; leave this listener where it is");
            } else if (colon < 0) {
                throw line.refusal("'" + place + "' has no port");
            } else {
                String host = place.substring(0, colon).replaceFirst("^(ipv|tcp)[46]?@", "");
                IpAddress address = host.isEmpty() && place.matches("(ipv|tcp)6@.*")
                        ? ImportedListener.ANY_V6
                        : ImportedListener.address(line, host);
                for (IpAddress one : isDual && address.equals(ImportedListener.ANY_V6)
                        ? List.of(ImportedListener.ANY_V4, address)
                        : List.of(address)) {
                    listeners.add(new ImportedListener(
                            line, one, line.ports(place.substring(colon + 1)), Protocol.TCP, device));
                }
            }
        }
    }

    private Optional<Pool> poolOf(Connection connection) {
        return isDisabled || rules.refuses(connection)
                ? Optional.empty()
                : Optional.of(rules.serverOf(connection).flatMap(pool::alone).orElseGet(pool::whole));
    }

    void addService() {
        if (isDisabled || listeners.isEmpty()) {
            remarks.differs(
                    section,
                    "it is left out as a listener, because it is disabled or has no bind that could be imported");
            return;
        }
        Map<Directive, HaproxySection> backends = new HashMap<>();
        rules.backends().forEach(declared -> backends.put(declared, file.section(declared)));
        MatchKeys matchKeys = new MatchKeys();
        List<HaproxySection> parts =
                Stream.concat(Stream.of(this), backends.values().stream()).toList();
        for (HaproxySection part : parts) {
            matchKeys.addAll(part.rules.conditions.matchKeys);
            if (part.isHttp && !isHttp) {
                Optional.ofNullable(part.clientSideLines.get("mode")).ifPresent(line -> part.remark("mode", line));
            }
        }
        putIdleTimeout(parts);
        rules.inspectDelay.ifPresent(millis -> options.put(
                "hello-timeout-ms",
                String.valueOf(
                        Math.clamp(millis, ProxyOption.MIN_HELLO_TIMEOUT_MS, ProxyOption.MAX_HELLO_TIMEOUT_MS))));
        clientSideLines.forEach(this::remark);
        Routing.Rules all = connection -> rules.refuses(connection)
                ? Optional.empty()
                : rules.backendOf(connection).map(backends::get).orElse(this).poolOf(connection);
        draft.add(
                section,
                section.word(1),
                listeners,
                listener -> Routing.of(listener, matchKeys, all, loss -> remarks.breaks(section, loss)),
                options,
                matchKeys.files);
    }

    /**
     * Sets the proxy's idle timeout to the longest timeout of its backends, because Weir has only one per proxy. If a
     * backend has no timeout, the proxy does not reset idle connections.
     */
    private void putIdleTimeout(List<HaproxySection> parts) {
        long[] times = parts.stream()
                .filter(part -> !part.section.keyword().equals("frontend"))
                .mapToLong(this::idleMillis)
                .toArray();
        Arrays.stream(times)
                .filter(millis -> millis != NEVER)
                .max()
                .ifPresent(millis -> options.putAll(Draft.idleTimeout(millis)));
        if (Arrays.stream(times).anyMatch(millis -> millis == NEVER)) {
            options.remove("on-idle");
        }
    }

    /**
     * Returns how long HAProxy lets a connection to this backend be idle. In TCP mode, that is "timeout tunnel" if it
     * is set, or else the shorter of the client and server timeouts. In HTTP mode, each timeout applies to one phase of
     * a request. Weir does not see the phases, so it must allow the longest timeout.
     */
    private long idleMillis(HaproxySection backend) {
        long client = timeoutOr("client", NEVER);
        long server = backend.timeoutOr("server", NEVER);
        if (isHttp || backend.isHttp) {
            long keepAlive = Math.max(timeoutOr("http-keep-alive", 0), backend.timeoutOr("http-keep-alive", 0));
            return Math.max(Math.max(client, server), Math.max(backend.timeoutOr("tunnel", 0), keepAlive));
        }
        return backend.timeoutOr("tunnel", Math.min(client, server));
    }

    /** Returns a timeout in milliseconds, or {@code otherwise} if it is unset or 0, which HAProxy treats as unset. */
    private long timeoutOr(String name, long otherwise) {
        long millis = timeouts.getOrDefault(name, 0L);
        return millis > 0 ? millis : otherwise;
    }

    private void remark(String keyword, Directive line) {
        if (keyword.equals("maxconn")) {
            remarks.differs(
                    line,
                    "Weir limits the connections of each server, not of a listener; give the targets :max-connections if they need it");
        } else if (isHttp) {
            remarks.differs(line, Effect.OWN_PAGE, "Weir balances connections, not requests, and sends no error pages");
        }
    }
}
