package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Checks that the packet tests cover every {@link Reason} counter in each address family and at each BPF hook.
 * Exceptions are listed here with an explanation.
 */
class CompletenessTest {

    private static final String INGRESS_ONLY =
            "packets at egress are already routed, and only replies are translated there";

    /** The reason codes that no single-packet test can trigger, each with an explanation. */
    private static final Map<Reason, String> UNTESTABLE = Map.of(
            Reason.REWRITE_FAILED,
            "the parser has already validated every offset that is written",
            Reason.REDIRECT_LOST,
            "the kernel drops it after the program has ended",
            Reason.FLOW_NO_MEMORY,
            "the flow table is preallocated; only earlier versions counted this reason");

    private static final Set<Reason> ONLY_V6 =
            Set.of(Reason.EXTENSION_HEADER, Reason.LINK_LOCAL, Reason.LINK_UNREACHABLE);

    /** The reason codes that cannot occur at the TC egress hook, each with an explanation. */
    private static final Map<Reason, String> NOT_AT_EGRESS = new EnumMap<>(Map.ofEntries(
            Map.entry(Reason.NO_FLOW, INGRESS_ONLY),
            Map.entry(Reason.NOT_UNICAST, INGRESS_ONLY),
            Map.entry(Reason.LOCAL_TARGET, INGRESS_ONLY),
            Map.entry(Reason.NO_NEIGHBOUR, INGRESS_ONLY),
            Map.entry(Reason.REPLY_NO_NEIGHBOUR, INGRESS_ONLY),
            Map.entry(Reason.REPLY_BY_STACK, INGRESS_ONLY),
            Map.entry(Reason.OTHER_STATION, INGRESS_ONLY),
            Map.entry(Reason.OTHER_MASTER, INGRESS_ONLY),
            Map.entry(Reason.NO_ROUTE, INGRESS_ONLY),
            Map.entry(Reason.FORWARDING_OFF, INGRESS_ONLY),
            Map.entry(Reason.NOT_REDIRECTABLE, INGRESS_ONLY),
            Map.entry(Reason.MTU_EXCEEDED, INGRESS_ONLY),
            Map.entry(Reason.TTL_EXCEEDED, INGRESS_ONLY),
            Map.entry(Reason.REPLY_MTU_EXCEEDED, INGRESS_ONLY),
            Map.entry(Reason.REPLY_TTL_EXCEEDED, INGRESS_ONLY),
            Map.entry(Reason.NO_ROOM, INGRESS_ONLY),
            Map.entry(Reason.HALF_OPEN_EVICTED, INGRESS_ONLY),
            Map.entry(Reason.IP_OPTIONS, INGRESS_ONLY),
            Map.entry(Reason.VLAN, INGRESS_ONLY),
            Map.entry(Reason.LINK_LOCAL, INGRESS_ONLY),
            Map.entry(Reason.LINK_UNREACHABLE, INGRESS_ONLY),
            Map.entry(Reason.PICKED_UP, INGRESS_ONLY),
            Map.entry(Reason.REPLY_TAKEN, INGRESS_ONLY),
            Map.entry(Reason.SOURCE_LIMITED, INGRESS_ONLY),
            Map.entry(Reason.TARGET_LIMITED, INGRESS_ONLY),
            Map.entry(Reason.OWN_CLIENT, INGRESS_ONLY),
            Map.entry(Reason.NO_TARGET, INGRESS_ONLY),
            Map.entry(Reason.LOOPBACK, INGRESS_ONLY),
            Map.entry(Reason.PROTECTED, INGRESS_ONLY),
            Map.entry(Reason.FRAGMENT_EARLY, "local fragments are in order, and forwarded ones were held at ingress"),
            Map.entry(Reason.NO_SOURCE_PORT, INGRESS_ONLY),
            Map.entry(Reason.SYN_CHALLENGED, INGRESS_ONLY),
            Map.entry(Reason.BEFORE_HANDSHAKE, INGRESS_ONLY),
            Map.entry(Reason.UNROUTABLE, INGRESS_ONLY),
            Map.entry(Reason.TOO_BIG, INGRESS_ONLY),
            Map.entry(Reason.TTL_EXPIRED, INGRESS_ONLY),
            Map.entry(Reason.SYN_ANSWERED, INGRESS_ONLY),
            Map.entry(Reason.CONNECTION_UNKNOWN, INGRESS_ONLY),
            Map.entry(Reason.HELLO_REJECTED, INGRESS_ONLY),
            Map.entry(Reason.TARGET_SILENT, INGRESS_ONLY),
            Map.entry(Reason.REJECTED, INGRESS_ONLY),
            Map.entry(Reason.ENDED, "the egress hook cannot send an RST, so it lets a deleted flow's replies pass"),
            Map.entry(Reason.DENIED, INGRESS_ONLY),
            Map.entry(Reason.TARGET_FULL, INGRESS_ONLY),
            Map.entry(Reason.FRAGMENTED, INGRESS_ONLY),
            Map.entry(Reason.RETRIED, INGRESS_ONLY),
            Map.entry(Reason.NO_TARGET_OF_FAMILY, INGRESS_ONLY)));

    @Test
    void every_reason_code_is_tested_for_every_possible_hook_and_address_family() {
        List<String> missing = new ArrayList<>();
        for (Reason reason : Reason.values()) {
            for (Family family : Family.values()) {
                for (Hook hook : Hook.values()) {
                    if (isPossible(reason, family, hook) && !hasRow(reason, family, hook)) {
                        missing.add(reason + " " + family + " " + hook);
                    }
                }
            }
        }
        assertThat(missing).as("reasons without a row").isEmpty();
    }

    @Test
    void no_test_case_expects_an_impossible_reason_code() {
        List<String> impossibleReasons = new ArrayList<>();
        for (Row row : Rows.all()) {
            for (Reason reason : row.reasons()) {
                row.families()
                        .forEach(family -> row.hooks().stream()
                                .filter(hook -> !isPossible(reason, family, hook))
                                .forEach(hook -> impossibleReasons.add(
                                        row.description() + ": " + reason + " " + family + " " + hook)));
            }
        }
        assertThat(impossibleReasons).isEmpty();
    }

    @Test
    void test_case_descriptions_are_unique() {
        assertThat(Rows.all().stream().map(Row::description)).doesNotHaveDuplicates();
    }

    private static boolean isPossible(Reason reason, Family family, Hook hook) {
        if (UNTESTABLE.containsKey(reason)) {
            return false;
        }
        // IPv4 has no extension headers, and no link-local targets.
        if (ONLY_V6.contains(reason) && family == Family.V4) {
            return false;
        }
        return hook != Hook.EGRESS || !NOT_AT_EGRESS.containsKey(reason);
    }

    /** Whether any test case expects this reason code. A test case that lists no reason expects Reason.NONE. */
    private static boolean hasRow(Reason reason, Family family, Hook hook) {
        return Rows.all().stream()
                .filter(row -> row.families().contains(family) && row.hooks().contains(hook))
                .anyMatch(row -> reason == Reason.NONE
                        ? row.reasons().isEmpty()
                        : row.reasons().contains(reason));
    }
}
