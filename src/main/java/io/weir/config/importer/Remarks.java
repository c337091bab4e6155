// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Collects remarks: the warnings and errors about directives that cannot be imported exactly. */
final class Remarks {

    enum Severity {
        DIFFERS,
        BREAKS
    }

    record Remark(Directive origin, Severity severity, String text) {

        Line line() {
            return origin.line;
        }

        String message() {
            return origin.excerpt() + ": " + text;
        }
    }

    static final String NO_MATCH = "no file on this host matches; import on the host that has them, if there are any";
    static final String NO_HTTP =
            "Weir does not read HTTP; do this on the servers, or keep this service on the old load balancer";
    static final String USE_READY =
            "point its monitors at /ready of Weir's :admin-api, which needs a :bind that they can reach";
    static final String NO_TLS =
            "Weir neither terminates nor originates TLS; let the servers do that, or keep this service on the old load balancer";
    static final String RESOLVERS =
            "Weir queries the name servers in /etc/resolv.conf every 30 s; add these resolvers there if they differ";
    static final String NO_MAIL = "Weir sends no mail; let :notify run a program, or use its alerts for Prometheus";
    static final String UNUSED = "it is left out, because nothing that was imported refers to it";
    static final String ONLY_CLIENT_HASH =
            "Weir hashes only the client's address; set :session-persistence true if that is enough";
    static final String NO_PROXY_HEADER =
            "Weir forwards the PROXY header without reading it; let the servers expect it, and set no :proxy-protocol";
    static final String NO_CHECK_ADDRESS =
            "Weir checks the server's own address; to check another address, write a check of :type :command";

    private final Set<Remark> remarks = new LinkedHashSet<>();
    final Set<String> errors = new LinkedHashSet<>();
    final Set<Directive> ignored = new LinkedHashSet<>();
    final Set<Map.Entry<Directive, Effect>> effects = new LinkedHashSet<>();

    void add(Directive origin, Severity severity, String text) {
        remarks.add(new Remark(origin, severity, text));
    }

    /** Creates a dummy directive for a remark about something that is not a directive, such as a stray brace. */
    Directive dummy(Line line, String subject) {
        return new Directive(this, line, List.of(subject));
    }

    void addError(InvalidInput error) {
        errors.add(String.valueOf(error.getMessage()));
    }

    List<Remark> all() {
        Comparator<Line> inFileOrder = Comparator.comparing(Line::file).thenComparingInt(Line::number);
        return remarks.stream()
                .sorted(Comparator.comparing(Remark::line, inFileOrder))
                .toList();
    }

    static Collection<List<Remark>> grouped(List<Remark> remarks) {
        Map<List<Object>, List<Remark>> groups = new LinkedHashMap<>();
        for (Remark remark : remarks) {
            List<Object> key = List.of(remark.severity(), remark.line().file(), remark.text());
            groups.computeIfAbsent(key, _ -> new ArrayList<>()).add(remark);
        }
        return groups.values();
    }

    static List<String> lineNumbers(List<Remark> remarks) {
        return remarks.stream()
                .map(remark -> String.valueOf(remark.line().number()))
                .distinct()
                .toList();
    }

    boolean anyBreaks() {
        return remarks.stream().anyMatch(remark -> remark.severity() == Severity.BREAKS);
    }
}
