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

    private static final String ONLY_WHERE_PACKETS_COME_IN =
            "packets at egress are already routed, and only replies are translated there";

    /** The reason codes that no single-packet test can trigger, each with an explanation. */
    private static final Map<Reason, String> NOWHERE = Map.of(
            Reason.REWRITE_FAILED,
            "the parser has already validated every offset that is written",
            Reason.REDIRECT_LOST,
            "the kernel drops it after the program has ended",
            Reason.ENDED,
            "expiry ends connections for operators: see DeletedFlowsTest",
            Reason.FLOW_NO_MEMORY,
            "the flow table is preallocated; only earlier versions counted this reason");

    private static final Set<Reason> ONLY_V6 =
            Set.of(Reason.EXTENSION_HEADER, Reason.LINK_LOCAL, Reason.LINK_UNREACHABLE);

    /** The reason codes that cannot occur at the TC egress hook, each with an explanation. */
    private static final Map<Reason, String> NOT_AT_EGRESS = new EnumMap<>(Map.ofEntries(
            Map.entry(Reason.NO_FLOW, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NOT_UNICAST, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.LOCAL_TARGET, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NO_NEIGHBOUR, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REPLY_NO_NEIGHBOUR, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REPLY_BY_STACK, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.OTHER_STATION, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.OTHER_MASTER, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NO_ROUTE, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.FORWARDING_OFF, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NOT_REDIRECTABLE, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.MTU_EXCEEDED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TTL_EXCEEDED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REPLY_MTU_EXCEEDED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REPLY_TTL_EXCEEDED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NO_ROOM, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.HALF_OPEN_EVICTED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.IP_OPTIONS, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.VLAN, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.LINK_LOCAL, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.LINK_UNREACHABLE, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.PICKED_UP, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REPLY_TAKEN, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.SOURCE_LIMITED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TARGET_LIMITED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.OWN_CLIENT, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NO_TARGET, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.LOOPBACK, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.PROTECTED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(
                    Reason.FRAGMENT_EARLY, "local fragments are in order, and forwarded ones were held at ingress"),
            Map.entry(Reason.NO_SOURCE_PORT, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.SYN_CHALLENGED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.BEFORE_HANDSHAKE, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.UNROUTABLE, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TOO_BIG, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TTL_EXPIRED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.SYN_ANSWERED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.CONNECTION_UNKNOWN, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.HELLO_REJECTED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TARGET_SILENT, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.REJECTED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.DENIED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.TARGET_FULL, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.FRAGMENTED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.RETRIED, ONLY_WHERE_PACKETS_COME_IN),
            Map.entry(Reason.NO_TARGET_OF_FAMILY, ONLY_WHERE_PACKETS_COME_IN)));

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
    void test_cases_expect_only_reason_codes_that_can_occur_with_their_hook_and_address_family() {
        List<String> wrong = new ArrayList<>();
        for (Row row : Rows.all()) {
            for (Reason reason : row.reasons()) {
                row.families()
                        .forEach(family -> row.hooks().stream()
                                .filter(hook -> !isPossible(reason, family, hook))
                                .forEach(
                                        hook -> wrong.add(row.sentence() + ": " + reason + " " + family + " " + hook)));
            }
        }
        assertThat(wrong).isEmpty();
    }

    @Test
    void test_case_descriptions_are_unique() {
        assertThat(Rows.all().stream().map(Row::sentence)).doesNotHaveDuplicates();
    }

    private static boolean isPossible(Reason reason, Family family, Hook hook) {
        if (NOWHERE.containsKey(reason)) {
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
