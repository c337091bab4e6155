package io.weir.packet;

import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Consumer;

/**
 * One case ("row") of the table-driven packet tests: a description, and the packets that prove it.
 *
 * @param sentence the behavior that the case proves
 * @param families the address families for which the case runs
 * @param hooks the BPF hooks at which the case runs. With {@link Hook#EGRESS}, the client's packets still go through TC
 *     ingress
 * @param reasons the exact set of reason codes that the data path must count at the hook under test
 * @param room the capacity of the flow tables
 * @param story the packets and their expected results
 */
public record Row(
        String sentence, Set<Family> families, Set<Hook> hooks, Set<Reason> reasons, int room, Consumer<Story> story) {

    public static final int ROOMY = 1000;

    /** Creates a test case that runs for IPv4 and IPv6, at XDP and at TC ingress. */
    public static Row of(String sentence, Consumer<Story> story) {
        return new Row(
                sentence,
                EnumSet.allOf(Family.class),
                EnumSet.of(Hook.XDP, Hook.INGRESS),
                EnumSet.noneOf(Reason.class),
                ROOMY,
                story);
    }

    public Row counting(Reason first, Reason... others) {
        return new Row(sentence, families, hooks, EnumSet.of(first, others), room, story);
    }

    public Row at(Hook first, Hook... others) {
        return new Row(sentence, families, EnumSet.of(first, others), reasons, room, story);
    }

    public Row everywhere() {
        return new Row(sentence, families, EnumSet.allOf(Hook.class), reasons, room, story);
    }

    public Row in(Family family) {
        return new Row(sentence, EnumSet.of(family), hooks, reasons, room, story);
    }

    /** Returns a copy whose flow tables have room for only one connection. */
    public Row cramped() {
        return new Row(sentence, families, hooks, reasons, 1, story);
    }
}
