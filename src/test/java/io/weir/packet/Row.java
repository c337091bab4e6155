package io.weir.packet;

import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import java.util.EnumSet;
import java.util.Set;
import java.util.function.Consumer;

/**
 * One case of a table-driven packet test.
 *
 * @param hooks the BPF hooks to test; with {@link Hook#EGRESS}, the client's packets still go through TC ingress
 * @param reasons the exact set of reason codes to expect
 * @param capacity the size of the flow table
 * @param script sends the packets and checks the results
 */
public record Row(
        String description,
        Set<Family> families,
        Set<Hook> hooks,
        Set<Reason> reasons,
        int capacity,
        Consumer<PacketScript> script) {

    public static final int DEFAULT_CAPACITY = 1000;

    /** Creates a test case that runs for IPv4 and IPv6, at XDP and at TC ingress. */
    public static Row of(String description, Consumer<PacketScript> script) {
        return new Row(
                description,
                EnumSet.allOf(Family.class),
                EnumSet.of(Hook.XDP, Hook.INGRESS),
                EnumSet.noneOf(Reason.class),
                DEFAULT_CAPACITY,
                script);
    }

    public Row counting(Reason first, Reason... others) {
        return new Row(description, families, hooks, EnumSet.of(first, others), capacity, script);
    }

    public Row at(Hook first, Hook... others) {
        return new Row(description, families, EnumSet.of(first, others), reasons, capacity, script);
    }

    public Row atAllHooks() {
        return new Row(description, families, EnumSet.allOf(Hook.class), reasons, capacity, script);
    }

    public Row in(Family family) {
        return new Row(description, EnumSet.of(family), hooks, reasons, capacity, script);
    }

    /** Returns a copy that runs only at XDP, where even its first packet can take the fast path. */
    Row withCachedNextHop() {
        Consumer<PacketScript> test = packets -> {
            packets.keepNextHopCached();
            script.accept(packets);
        };
        return new Row(
                "with a cached next hop, " + description, families, EnumSet.of(Hook.XDP), reasons, capacity, test);
    }

    /** Returns a copy whose flow tables have room for only one connection. */
    public Row withCapacityOne() {
        return new Row(description, families, hooks, reasons, 1, script);
    }
}
