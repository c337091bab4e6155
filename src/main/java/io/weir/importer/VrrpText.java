// SPDX-License-Identifier: Apache-2.0
package io.weir.importer;

import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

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
        removeIpvs(top);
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

    /** If something breaks, the virtual servers that were not carried over stay, with all that they may need. */
    private void removeIpvs(List<Directive> top) {
        Set<Directive> carried =
                draft.services.stream().map(Draft.Service::origin).collect(Collectors.toSet());
        carried.forEach(this::remove);
        if (draft.remarks.anyBreaks()
                && top.stream()
                        .anyMatch(block -> block.keyword().equals("virtual_server") && !carried.contains(block))) {
            return;
        }
        top.stream().filter(KeepalivedFile::isOfIpvs).forEach(this::remove);
        top.stream()
                .flatMap(directive -> directive.block.stream())
                .filter(line -> line.keyword().matches("lvs_(sync_daemon|flush|timeouts|notify_fifo).*"))
                .forEach(this::remove);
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
                + (present.containsKey("vrrp_garp_master_refresh") ? "" : "    vrrp_garp_master_refresh 2\n")
                + (hasScripts(top)
                                || present.containsKey("enable_script_security")
                                || present.containsKey("script_user")
                        ? ""
                        : "    enable_script_security\n    script_user root\n");
        if (globals.isEmpty()) {
            insertions.put(0, "global_defs {\n" + lines + "}\n\n");
        } else if (!lines.isEmpty()) {
            append(globals.getFirst(), lines);
        }
    }

    /** keepalived wants its script security for Weir's script, but that could switch off those that the file has already. */
    private static boolean hasScripts(List<Directive> top) {
        return top.stream()
                .filter(block -> !KeepalivedFile.isOfIpvs(block))
                .flatMap(block -> block.block.stream())
                .anyMatch(line -> line.keyword().matches("notify(_.*)?|(.*_)?script")
                        && !line.keyword().equals("track_script"));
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
