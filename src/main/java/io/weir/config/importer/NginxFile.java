// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Converts an nginx file. The file either contains a {@code stream} block, or holds just the body of one. */
record NginxFile(Draft draft, List<Directive> top) {

    private static final String PROCESS_KEYWORDS =
            "user|worker_.*|pid|error_log|events|load_module|daemon|master_process|env|pcre_jit|lock_file|thread_pool|timer_resolution|working_directory|ssl_engine";
    private static final String STATUS_PAGE_KEYWORDS =
            "listen|server_name|location|stub_status|vhost_traffic_status.*|check_status|access_log|error_log|allow|deny"
                    + "|auth_basic.*|satisfy|ssl_.*|default_type|server_tokens|log_not_found|keepalive_timeout|add_header";

    void read() {
        boolean isBody = top.stream().noneMatch(directive -> directive.is("stream"));
        List<Directive> stream = new ArrayList<>();
        for (Directive directive : top) {
            if (directive.is("stream")) {
                stream.addAll(directive.block);
            } else if (directive.is("http")) {
                http(directive);
            } else if (directive.is("mail") || directive.has("location")) {
                directive.breaks("Weir reads neither HTTP nor mail; keep nginx running for this block");
            } else if (directive.is(PROCESS_KEYWORDS)) {
                directive.ignore();
            } else if (isBody) {
                stream.add(directive);
            } else {
                directive.reportUnknown();
            }
        }
        stream(stream);
    }

    private void http(Directive http) {
        http.all("server").filter(NginxFile::isStatusPage).forEach(page -> page.affects(Effect.OWN_PAGE));
        if (http.all("server").anyMatch(server -> !isStatusPage(server))) {
            http.breaks("Weir does not read HTTP, so these sites are not imported; keep nginx running for this block");
        } else if (http.all("include")
                .anyMatch(include -> !include.wordOr(1, "").endsWith("mime.types"))) {
            draft.mayHaveSites = true;
            http.differs("the files that it includes were not read; if they have sites, keep nginx running for them");
        } else {
            http.ignore();
        }
    }

    private static boolean isStatusPage(Directive server) {
        List<Directive> all = new ArrayList<>(server.block);
        server.block.forEach(inner -> all.addAll(inner.block));
        return all.stream().anyMatch(inner -> inner.keyword().contains("_status"))
                && all.stream()
                        .allMatch(inner -> inner.is(STATUS_PAGE_KEYWORDS)
                                || (inner.is("return") && inner.wordOr(1, "").startsWith("4")));
    }

    private void stream(List<Directive> body) {
        NginxUpstreams upstreams = new NginxUpstreams(draft);
        Map<String, Directive> variables = new HashMap<>();
        List<Directive> servers = new ArrayList<>();
        List<Directive> inherited = new ArrayList<>();
        Directive.readEach(body, directive -> {
            switch (directive.keyword()) {
                case "upstream" -> upstreams.declare(directive);
                case "map", "geo", "split_clients" ->
                    variables.put(directive.words.getLast().replace("$", ""), directive);
                case "server" -> servers.add(directive);
                default -> inherited.add(directive);
            }
        });
        List<NginxServer> read = new ArrayList<>();
        Map<Object, List<NginxServer>> sharers = new HashMap<>();
        Directive.readEach(servers, block -> {
            NginxServer server = new NginxServer(draft, block, upstreams, variables);
            server.read(inherited);
            read.add(server);
            server.sockets().forEach((socket, listener) -> {
                List<NginxServer> all = sharers.computeIfAbsent(socket, _ -> new ArrayList<>());
                all.add(listener.origin().words.contains("default_server") ? 0 : all.size(), server);
            });
        });
        read.forEach(server -> server.addService(sharers));
        upstreams.unused().forEach(upstream -> upstream.differs(Remarks.UNUSED));
    }
}
