// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.VrrpFile;
import io.weir.model.IpAddress;
import java.math.BigDecimal;
import java.math.RoundingMode;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Rewrites keepalived's file: removes its load balancing, and adds Weir's readiness tracking and notifications. */
final class VrrpText {

    private static final String FIFO = "/run/weir/vrrp";
    private static final String READY_SCRIPT = """
            # Releases the VIPs if Weir cannot forward on this host.
            vrrp_script weir_ready {
                script "/usr/bin/bash -c '/usr/libexec/keepalived/weir-ready'"
                user root
                interval 1
                timeout 30
                fall 3
                rise 2
            }
            """;

    private static final String VIPS_SCRIPT = """
            # Moves the VIPs in Weir's configuration together with the VIPs in this file. The script never fails.
            vrrp_script weir_vips {
                script %s
                user root
                interval 1
                timeout 30
            }

            """;

    private final Draft draft;
    private final KeepalivedReader reader;
    private final List<Directive> topLevel;
    private final List<Directive> instances;
    private final List<Directive> trackers;
    /** Maps a line index to the text to insert before that line. */
    private final Map<Integer, String> insertions = new HashMap<>();

    private final BitSet removed = new BitSet();

    VrrpText(Draft draft, KeepalivedReader reader, List<Directive> topLevel) {
        this.draft = draft;
        this.reader = reader;
        this.topLevel = topLevel;
        this.instances = Directive.select(topLevel, "vrrp_instance");
        this.trackers = Directive.select(topLevel, "vrrp_script|vrrp_track_process");
    }

    Optional<VrrpFile> withoutIpvs() {
        if (instances.isEmpty()) {
            return Optional.empty();
        }
        removeIpvs();
        return Optional.of(file(withWeir(), new ArrayList<>()));
    }

    /**
     * Rewrites keepalived's configuration to track Weir. Returns empty if it has no VRRP instance.
     *
     * @param replaced the program to stop tracking, such as "haproxy"
     */
    Optional<VrrpFile> withoutTracking(Optional<String> replaced) {
        if (instances.isEmpty()) {
            return Optional.empty();
        }
        List<Directive> obsolete = replaced.map(this::trackersOf).orElse(List.of());
        obsolete.forEach(this::remove);
        Set<String> names =
                obsolete.stream().map(script -> script.wordOr(1, "")).collect(Collectors.toSet());
        topLevel.stream()
                .flatMap(owner -> Stream.concat(owner.all("track_script"), owner.all("track_process")))
                .forEach(block -> untrack(block, names));
        String text = withWeir();
        List<String> notes = new ArrayList<>();
        obsolete.forEach(script -> notes.add(script.line + ": " + script.excerpt() + ": replaced by weir_ready"));
        trackers.stream()
                .filter(script ->
                        !obsolete.contains(script) && !script.wordOr(1, "").startsWith("weir_"))
                .forEach(script -> notes.add(script.line + ": " + script.excerpt()
                        + ": kept; remove it if it fails without the old load balancer, or this host gets no VIP"));
        draft.remarks.all().forEach(remark -> notes.add(remark.line() + ": " + remark.message()));
        return Optional.of(file(text, notes));
    }

    private VrrpFile file(String text, List<String> notes) {
        notes.add(failoverNote());
        return new VrrpFile(
                text,
                Optional.ofNullable(draft.settings.get("vrrp-notify-fifo")),
                instances.stream().flatMap(VrrpText::addresses).toList(),
                notes.stream().map(Forms::printable).toList());
    }

    /** Removes the named entries from a track_script or track_process block. */
    private void untrack(Directive block, Set<String> names) {
        if (block.block.stream().noneMatch(entry -> names.contains(entry.keyword()))) {
            return;
        }
        remove(block);
        String kept = block.block.stream()
                .filter(entry -> !names.contains(entry.keyword()))
                .map(entry -> "        " + String.join(" ", entry.words) + "\n")
                .collect(Collectors.joining());
        if (!kept.isEmpty()) {
            insertions.merge(span(block).first(), "    " + block.keyword() + " {\n" + kept + "    }\n", String::concat);
        }
    }

    private String withWeir() {
        updateGlobals();
        Map<Directive, String> tracked = new HashMap<>();
        if (!hasScript("weir_ready")) {
            insertions.merge(span(instances.getFirst()).first(), READY_SCRIPT + "\n", String::concat);
            instances.forEach(instance -> tracked.put(instance, "        weir_ready\n"));
        }
        if (!hasScript("weir_vips") && draft.settings.containsKey("vrrp-notify-fifo")) {
            addVipsScript().ifPresent(first -> tracked.merge(first, "        weir_vips\n", String::concat));
        }
        tracked.forEach((instance, names) -> instance.all("track_script")
                .filter(block -> !removed.get(span(block).first()))
                .findFirst()
                .ifPresentOrElse(
                        block -> append(block, names),
                        () -> append(instance, "    track_script {\n" + names + "    }\n")));
        StringBuilder text = new StringBuilder();
        for (int i = 0; i < reader.text.size(); i++) {
            text.append(insertions.getOrDefault(i, ""));
            if (!removed.get(i)) {
                text.append(reader.text.get(i).stripTrailing()).append('\n');
            }
        }
        return text.toString().replaceAll("\n{3,}", "\n\n").strip() + "\n";
    }

    private boolean hasScript(String name) {
        return topLevel.stream().anyMatch(directive -> directive.words.equals(List.of("vrrp_script", name)));
    }

    /**
     * Adds the weir-vips script, which moves Weir's VIPs to the host that holds keepalived's first virtual address.
     * Without the script, VIPs that are added to Weir later would not fail over.
     *
     * @return the VRRP instance that must track the script, if any
     */
    private Optional<Directive> addVipsScript() {
        String command = instances.stream()
                .flatMap(VrrpText::addresses)
                .distinct()
                .map(IpAddress::toString) // canonical form, to match the output of "ip address"
                .collect(Collectors.joining(" ", "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ", "'\""));
        Optional<Directive> first = instances.stream()
                .filter(instance -> addresses(instance).findAny().isPresent())
                .findFirst();
        first.ifPresent(instance -> {
            insertions.merge(span(instances.getFirst()).first(), VIPS_SCRIPT.formatted(command), String::concat);
            // keepalived allows only one notify script per state, so skip states that already have one.
            Stream.of("notify_master", "notify_backup", "notify_fault", "notify_stop")
                    .filter(keyword -> !instance.has(keyword))
                    .forEach(keyword -> append(instance, "    " + keyword + " " + command + " root\n"));
        });
        return first;
    }

    /** Skips invalid addresses, as keepalived does. */
    private static Stream<IpAddress> addresses(Directive instance) {
        return Stream.concat(instance.all("virtual_ipaddress"), instance.all("virtual_ipaddress_excluded"))
                .flatMap(block -> block.block.stream())
                .flatMap(line -> Directive.tryAddress(line.keyword().replaceFirst("/.*", "")).stream());
    }

    /** Removes the imported virtual servers. Also removes the other IPVS settings, unless a virtual server stays. */
    private void removeIpvs() {
        Set<Directive> imported =
                draft.services.stream().map(Draft.Service::origin).collect(Collectors.toSet());
        imported.forEach(this::remove);
        if (draft.remarks.anyBreaks()
                && topLevel.stream().anyMatch(block -> block.is("virtual_server") && !imported.contains(block))) {
            return;
        }
        topLevel.stream().filter(KeepalivedVirtualServers::isIpvsBlock).forEach(this::remove);
        topLevel.stream()
                .flatMap(directive -> directive.block.stream())
                .filter(line -> line.is("lvs_(sync_daemon|flush|timeouts|notify_fifo).*"))
                .forEach(this::remove);
    }

    private void updateGlobals() {
        List<Directive> globals = Directive.select(topLevel, "global_defs");
        Map<String, Directive> present = new HashMap<>();
        globals.forEach(block -> block.block.forEach(line -> present.put(line.keyword(), line)));
        Directive fifo = present.get("vrrp_notify_fifo");
        if (fifo == null || fifo.wordOr(1, "").equals(FIFO)) {
            draft.settings.put("vrrp-notify-fifo", Forms.string(FIFO));
        } else {
            fifo.differs(
                    "another program reads this FIFO, so Weir does not know which node has the VIPs; see :vrrp-notify-fifo");
        }
        boolean setsSecurity = present.containsKey("enable_script_security") || present.containsKey("script_user");
        String lines = (fifo == null ? "    vrrp_notify_fifo " + FIFO + "\n" : "")
                + (present.containsKey("vrrp_garp_master_refresh") ? "" : "    vrrp_garp_master_refresh 2\n")
                + (hasScripts() || setsSecurity ? "" : "    enable_script_security\n    script_user root\n");
        if (globals.isEmpty()) {
            insertions.put(0, "global_defs {\n" + lines + "}\n\n");
        } else if (!lines.isEmpty()) {
            append(globals.getFirst(), lines);
        }
    }

    /**
     * Whether keepalived's configuration runs any scripts. If so, the import does not add the option
     * enable_script_security, which could break those scripts.
     */
    private boolean hasScripts() {
        return topLevel.stream()
                .filter(block -> !KeepalivedVirtualServers.isIpvsBlock(block))
                .flatMap(block -> block.block.stream())
                .anyMatch(line -> line.is("notify(_.*)?|(.*_)?script") && !line.is("track_script"));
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
            block.differs("its closing brace has no line of its own; add to keepalived's new file by hand: "
                    + lines.strip().replaceAll("\\s+", " "));
        }
    }

    /** Returns the keepalived checks that monitor {@code program}, and so would fail if it were stopped. */
    private List<Directive> trackersOf(String program) {
        return trackers.stream()
                .filter(definition -> Stream.concat(Stream.of(definition), definition.block.stream())
                        .flatMap(line -> line.from(1).stream())
                        .anyMatch(word -> word.toLowerCase(Locale.ROOT).contains(program)))
                .toList();
    }

    /**
     * Returns a note on how long failover takes: about 3.6 times advert_int (RFC 5798 section 6.1, at priority 100).
     */
    private String failoverNote() {
        BigDecimal interval = instances.stream()
                .map(instance -> instance.all("advert_int")
                        .map(line -> line.wordOr(1, ""))
                        .filter(seconds -> Patterns.matches(seconds, "[0-9]{1,3}(\\.[0-9]{1,6})?"))
                        .map(BigDecimal::new)
                        .findFirst()
                        .orElse(BigDecimal.ONE))
                .max(BigDecimal::compareTo)
                .orElseThrow();
        BigDecimal pause = interval.multiply(new BigDecimal("3.6")).setScale(1, RoundingMode.HALF_UP);
        return "With advert_int %s, connections pause for about %s s when the master dies. To change that, edit keepalived's file on both hosts; values below 1 need vrrp_version 3."
                .formatted(interval.toPlainString(), pause.toPlainString());
    }
}
