// SPDX-License-Identifier: Apache-2.0
package io.weir.importer;

import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** keepalived's file without its virtual servers, and with the lines by which Weir and VRRP know of each other. */
final class VrrpText {

    private static final String FIFO = "/run/weir/vrrp";
    private static final String SCRIPT = """
            # A host whose Weir cannot forward gives the VIPs up.
            vrrp_script weir_ready {
                script "/usr/bin/bash /usr/bin/weir-ready"
                user root
                interval 1
                timeout 30
                fall 3
                rise 2
            }
            """;

    private final Draft draft;
    private final KeepalivedReader reader;
    /** What is put before each line, by its index. */
    private final Map<Integer, String> insertions = new HashMap<>();

    private final BitSet removed = new BitSet();

    VrrpText(Draft draft, KeepalivedReader reader) {
        this.draft = draft;
        this.reader = reader;
    }

    /** Empty if the file has no VRRP instance, so that keepalived is no longer needed. */
    Optional<String> of(List<Directive> top) {
        List<Directive> instances = top.stream()
                .filter(directive -> directive.keyword().equals("vrrp_instance"))
                .toList();
        if (instances.isEmpty()) {
            return Optional.empty();
        }
        top.stream().filter(KeepalivedFile::isOfIpvs).forEach(this::remove);
        top.stream()
                .flatMap(directive -> directive.block.stream())
                .filter(line -> line.keyword().matches("lvs_(sync_daemon|flush|timeouts|notify_fifo).*"))
                .forEach(this::remove);
        globals(top);
        if (top.stream().noneMatch(directive -> directive.words.equals(List.of("vrrp_script", "weir_ready")))) {
            insertions.merge(span(instances.getFirst()).first(), SCRIPT + "\n", String::concat);
            for (Directive instance : instances) {
                instance.all("track_script")
                        .findFirst()
                        .ifPresentOrElse(
                                scripts -> append(scripts, "        weir_ready\n"),
                                () -> append(instance, "    track_script {\n        weir_ready\n    }\n"));
            }
        }
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < reader.text.size(); i++) {
            text.append(insertions.getOrDefault(i, ""));
            if (!removed.get(i)) {
                text.append(reader.text.get(i).stripTrailing()).append('\n');
            }
        }
        return Optional.of(text.toString().replaceAll("\n{3,}", "\n\n").strip() + "\n");
    }

    private void globals(List<Directive> top) {
        List<Directive> globals = top.stream()
                .filter(directive -> directive.keyword().equals("global_defs"))
                .toList();
        Map<String, Directive> present = new HashMap<>();
        globals.forEach(block -> block.block.forEach(line -> present.put(line.keyword(), line)));
        Directive fifo = present.get("vrrp_notify_fifo");
        if (fifo == null || fifo.wordOr(1, "").equals(FIFO)) {
            draft.settings.put("vrrp-notify-fifo", Forms.string(FIFO));
        } else {
            draft.remarks.differs(
                    fifo,
                    "another program reads this FIFO, so Weir does not know which node has the VIPs; see :vrrp-notify-fifo");
        }
        String lines = (fifo == null ? "    vrrp_notify_fifo " + FIFO + "\n" : "")
                + (present.containsKey("vrrp_garp_master_refresh") ? "" : "    vrrp_garp_master_refresh 2\n");
        if (globals.isEmpty()) {
            insertions.put(0, "global_defs {\n" + lines + "}\n\n");
        } else if (!lines.isEmpty()) {
            append(globals.getFirst(), lines);
        }
    }

    private KeepalivedReader.Span span(Directive directive) {
        return Objects.requireNonNull(reader.spans.get(directive));
    }

    private void remove(Directive directive) {
        removed.set(span(directive).first(), span(directive).last() + 1);
    }

    private void append(Directive block, String lines) {
        if (KeepalivedReader.words(reader.text.get(span(block).last()), true).equals(List.of("}"))) {
            insertions.merge(span(block).last(), lines, String::concat);
        } else {
            draft.remarks.differs(
                    block,
                    "its closing brace has no line of its own; add to keepalived's new file by hand: "
                            + lines.strip().replaceAll("\\s+", " "));
        }
    }
}
