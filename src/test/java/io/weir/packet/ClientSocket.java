// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Tables.State;
import java.util.Arrays;
import java.util.stream.Stream;

/** One UDP socket of CLIENT that sends to a {@code :per-datagram} listener. */
record ClientSocket(PacketScript script, Mode mode) {

    enum Mode {
        NAT("NAT", Modes.of()),
        FULL_NAT("full NAT", FullNatRows.FULL_NAT),
        DIRECT("direct return", DsrVariant.ALL.getFirst().modes());

        final String description;
        final Modes modes;

        Mode(String description, Modes modes) {
            this.description = description;
            this.modes = modes;
        }
    }

    void setPool(Pooling pooling, Role... targets) {
        PoolRows.setPool(script, pooling, targets);
    }

    Packet datagram() {
        return script.udp(CLIENT, VIP, 100);
    }

    Packet forwarded(Packet packet, Role target) {
        return switch (mode) {
            case NAT -> script.forwarded(packet, target);
            case FULL_NAT -> SnatConnection.defaults(script).withTarget(target).forwarded(packet);
            case DIRECT -> packet.routed(target.side(), target);
        };
    }

    /** Sends a series of datagrams, and expects them to reach the given targets in this order. */
    void assertReaches(Role... targets) {
        for (Role target : targets) {
            script.fromClient(datagram())
                    .sentTo(target, datagram(), forwarded(datagram(), target).frame());
        }
    }

    /** Sends a packet, and returns the target that receives it, judging by the destination MAC. Checks no counters. */
    Role send(Packet packet) {
        byte[] frame = script.path()
                .process(script.hook(), Side.CLIENTS, packet.frame(), 0)
                .frame();
        return receiver(frame);
    }

    Packet reply(Role target) {
        Packet reply = script.udp(target, CLIENT, 100);
        return mode == Mode.NAT ? reply : SnatConnection.defaults(script).reply(reply);
    }

    void assertRepliesFrom(Role... targets) {
        for (Role target : mode == Mode.DIRECT ? new Role[0] : targets) {
            script.fromTarget(reply(target))
                    .sent(SnatConnection.defaults(script).returned(reply(target)));
        }
    }

    /**
     * Asserts that {@code count} per-datagram flows exist. In direct server return mode, expects none, because that
     * mode stores no per-datagram flows.
     */
    void assertRecordCount(int count) {
        DataPathTables tables = script.path().tables();
        assertThat(tables.count(State.PER_DATAGRAM)).isEqualTo(mode == Mode.DIRECT ? 0 : count);
        assertThat(tables.read().halfOpen()).isEmpty();
        assertThat(tables.flowCount()).isZero();
    }

    private static Role receiver(byte[] frame) {
        return Stream.of(Role.values())
                .filter(role -> Arrays.equals(role.mac().bytes(), 0, 6, frame, 0, 6))
                .findFirst()
                .orElseThrow();
    }
}
