// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Converts an nginx file. The file either contains a {@code stream} block, or holds just the body of one. */
record NginxFile(Draft draft, List<Directive> topLevel) {

    private static final String PROCESS_KEYWORDS =
            "user|worker_.*|pid|error_log|events|load_module|daemon|master_process|env|pcre_jit|lock_file|thread_pool|timer_resolution|working_directory|ssl_engine";
    private static final String STATUS_PAGE_KEYWORDS =
            "listen|server_name|location|stub_status|vhost_traffic_status.*|check_status|access_log|error_log|allow|deny"
                    + "|auth_basic.*|satisfy|ssl_.*|default_type|server_tokens|log_not_found|keepalive_timeout|add_header";

    void read() {
        boolean isStreamBody = topLevel.stream().noneMatch(directive -> directive.is("stream"));
        List<Directive> stream = new ArrayList<>();
        for (Directive directive : topLevel) {
            if (directive.is("stream")) {
                stream.addAll(directive.block);
            } else if (directive.is("http")) {
                readHttp(directive);
            } else if (directive.is("mail") || directive.has("location")) {
                directive.breaks("Weir reads neither HTTP nor mail; keep nginx running for this block");
            } else if (directive.is(PROCESS_KEYWORDS)) {
                directive.ignore();
            } else if (isStreamBody) {
                stream.add(directive);
            } else {
                directive.reportUnknown();
            }
        }
        readStream(stream);
    }

    private void readHttp(Directive http) {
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
        List<Directive> lines = new ArrayList<>(server.block);
        server.block.forEach(inner -> lines.addAll(inner.block));
        return lines.stream().anyMatch(inner -> inner.keyword().contains("_status"))
                && lines.stream()
                        .allMatch(inner -> inner.is(STATUS_PAGE_KEYWORDS)
                                || (inner.is("return") && inner.wordOr(1, "").startsWith("4")));
    }

    private void readStream(List<Directive> body) {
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
        List<NginxServer> parsed = new ArrayList<>();
        Map<Object, List<NginxServer>> bySocket = new HashMap<>();
        Directive.readEach(servers, block -> {
            NginxServer server = new NginxServer(draft, block, upstreams, variables);
            server.read(inherited);
            parsed.add(server);
            server.sockets().forEach((socket, listener) -> {
                List<NginxServer> blocks = bySocket.computeIfAbsent(socket, _ -> new ArrayList<>());
                blocks.add(listener.origin().words.contains("default_server") ? 0 : blocks.size(), server);
            });
        });
        parsed.forEach(server -> server.addService(bySocket));
        upstreams.unused().forEach(upstream -> upstream.differs(Remarks.UNUSED));
    }
}
