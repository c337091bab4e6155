// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Tables.State;
import java.util.Arrays;
import java.util.stream.Stream;

/** One UDP socket of CLIENT that sends to a {@code :per-datagram} listener. */
record ClientSocket(Story story, Mode mode) {

    enum Mode {
        NAT("NAT", Modes.of()),
        FULL_NAT("full NAT", FullNatRows.FULL_NAT),
        DIRECT("direct return", DirectWay.ALL.getFirst().modes());

        final String words;
        final Modes modes;

        Mode(String words, Modes modes) {
            this.words = words;
            this.modes = modes;
        }
    }

    void uses(Pooling pooling, Role... targets) {
        PoolRows.pool(story, pooling, targets);
    }

    Packet datagram() {
        return story.udp(CLIENT, VIP, 100);
    }

    Packet forwarded(Packet packet, Role target) {
        return switch (mode) {
            case NAT -> story.forwarded(packet, target);
            case FULL_NAT -> Translated.usual(story).to(target).forwarded(packet);
            case DIRECT -> packet.routed(target.side(), target);
        };
    }

    /** Sends a series of datagrams, and expects them to reach the given targets in this order. */
    void reaches(Role... targets) {
        for (Role target : targets) {
            story.client(datagram())
                    .sentTo(target, datagram(), forwarded(datagram(), target).frame());
        }
    }

    /** Sends a packet, and returns the target that receives it, judging by the destination MAC. Checks no counters. */
    Role sends(Packet packet) {
        byte[] frame =
                story.path().pass(story.hook(), Side.CLIENTS, packet.frame(), 0).frame();
        return receiver(frame);
    }

    Packet answer(Role target) {
        Packet answer = story.udp(target, CLIENT, 100);
        return mode == Mode.NAT ? answer : Translated.usual(story).reply(answer);
    }

    void isAnsweredBy(Role... targets) {
        for (Role target : mode == Mode.DIRECT ? new Role[0] : targets) {
            story.target(answer(target)).sent(Translated.usual(story).returned(answer(target)));
        }
    }

    /**
     * Asserts that the flow table has {@code count} records in state PER_DATAGRAM, and no half-open or established
     * flow. With direct server return, no records are expected.
     */
    void hasRecords(int count) {
        DataPathTables tables = story.path().tables();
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
