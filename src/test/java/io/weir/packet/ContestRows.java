package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Counters.Count;
import io.weir.packet.Hellos.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;

/**
 * Test cases in which a client of an SNI listener reconnects from the same address and port. The new connection may
 * replace the old one only after it has completed its handshake. This rule keeps spoofed packets from breaking the old
 * connection.
 */
final class ContestRows {

    private ContestRows() {}

    static List<Row> all() {
        return Stream.concat(reuse().stream(), forgeries().stream()).toList();
    }

    private static List<Row> reuse() {
        return List.of(
                Tenants.row(
                        "a port is used again for another name while its flow closes",
                        (story, caller) -> {
                            caller.connects();
                            closes(caller);
                            Caller next = caller.successor().saying(ClientHello.of("a.example.com"), THIRD_TARGET);
                            next.getsCookie();
                            caller.asks(caller.bytes(0, 0));
                            story.client(next.bytes(50, 60)).dropped(HELLO_DROPPED);
                            next.calls(story.client(next.hello())
                                    .reading(Outcome.ROUTED)
                                    .ending(TARGET));
                            next.isAnswered();
                        },
                        HELLO_DROPPED),
                Tenants.row("a verified handshake ends an established flow, also at its target", (story, caller) -> {
                    caller.connects();
                    Caller next = caller.successor();
                    next.getsCookie();
                    story.client(next.bytes(0, 0)).ending(TARGET).dropped(HELLO_TAKEN);
                    displaces(story, next, caller);
                }),
                Tenants.row("a verified handshake ends a replicated flow", (story, caller) -> {
                    SpliceRows.isCarriedByPeer(story, caller);
                    Caller next = caller.successor();
                    next.opens();
                    displaces(story, next, caller);
                    assertThat(story.path().tables().read().shadows()).isEmpty();
                }),
                Tenants.row(
                        "a verified handshake ends a replicated flow that was promoted after the SYN",
                        (story, caller) -> {
                            SpliceRows.isCarriedByPeer(story, caller);
                            Caller next = caller.successor();
                            next.getsCookie();
                            caller.receives(story.target(caller.response()).promoting(TARGET), caller.response());
                            story.client(next.bytes(0, 0)).ending(TARGET).dropped(HELLO_TAKEN);
                            displaces(story, next, caller);
                        },
                        Reason.PROMOTED),
                Tenants.row(
                        "a verified handshake ends a flow that did not fit in the table",
                        (story, caller) -> {
                            SpliceRows.becomesGuest(story, caller);
                            story.node(setup -> setup.withFull(Row.ROOMY));
                            Caller next = caller.successor();
                            next.opens();
                            displaces(story, next, caller);
                        },
                        Reason.TABLE_FULL),
                Tenants.row("a verified handshake replaces a pending hello and all its bytes", (story, caller) -> {
                    caller.saying(ClientHello.of("a-longer-name.example.com"), THIRD_TARGET)
                            .opens();
                    caller.isAcknowledged(caller.bytes(0, caller.stream.length - 1), caller.stream.length - 1);
                    Caller next = caller.successor();
                    next.getsCookie();
                    next.calls(
                            story.client(next.hello()).reading(Outcome.ROUTED).reading(Outcome.ABANDONED));
                    next.isAnswered();
                }),
                Tenants.row(
                        "after the last SNI route is removed, a plain connection replaces a spliced one",
                        (story, caller) -> {
                            caller.connects();
                            story.node(setup -> setup.withNames().sending(Setup.GROUP, TARGET));
                            closes(caller);
                            Packet syn = story.syn(CLIENT, VIP);
                            story.client(syn).counting(Count.SYNS).sent(story.forwarded(syn));
                            story.answers(story.synAck(TARGET, CLIENT));
                            Packet ack = story.tcp(CLIENT, VIP, ACK);
                            caller.confirmed(story.client(ack)).ending(TARGET).sent(story.forwarded(ack));
                            story.answers(story.tcp(TARGET, CLIENT, ACK));
                        }));
    }

    private static List<Row> forgeries() {
        return List.of(
                Tenants.row("a forged SYN, ACK and RST leave a spliced flow alone", (story, caller) -> {
                    caller.connects();
                    Caller forger = caller.successor();
                    forger.getsCookie();
                    forger.cookie += 1 << 30;
                    caller.asks(forger.hello());
                    caller.asks(forger.segment(RST, 0, 0));
                    story.later(Setup.CLOSING_SECONDS + 1);
                    caller.talks();
                    assertThat(story.path().tables().count(Tables.State.ESTABLISHED))
                            .isOne();
                }),
                Tenants.row(
                        "a forged SYN, ACK and RST leave a hello alone at each of its stages",
                        (story, caller) -> {
                            caller.opens();
                            caller.isAcknowledged(caller.bytes(0, 50), 50);
                            forges(story, caller, ACK, FIN | ACK, RST);
                            caller.calls(caller.bytes(50, caller.stream.length), Outcome.ROUTED);
                            forges(story, caller, ACK, FIN | ACK, RST);
                            caller.replays(story.target(caller.synAck()), caller.replay(caller.offeredMss));
                            forges(story, caller, RST);
                            caller.isSettled();
                        },
                        HELLO_DROPPED),
                Tenants.row("a forged SYN causes no packet loss on a half-closed connection", (story, caller) -> {
                    caller.connects();
                    caller.receives(caller.ofTarget(FIN | ACK, 0, 50, 0));
                    story.path().hellos().clear();
                    caller.successor().getsCookie();
                    caller.asks(caller.bytes(50, 60));
                }),
                Tenants.row(
                        "late copies of a connection's own SYN and hello do not restart it", (story, caller) -> {
                            caller.connects();
                            caller.getsCookie();
                            story.path().hellos().clear();
                            caller.asks(caller.hello());
                            caller.talks();
                        }));
    }

    static void closes(Caller caller) {
        caller.asks(caller.segment(FIN | ACK, caller.stream.length, caller.stream.length));
        caller.receives(caller.ofTarget(FIN | ACK, 0, caller.stream.length + 1, 0));
    }

    /**
     * Opens a new connection while the target still has an old one on the same ports. The target answers the SYN with a
     * challenge ACK (RFC 5961 section 4.2). The data path must then reset the old connection and resend the SYN
     * immediately.
     */
    private static void displaces(Story story, Caller next, Caller earlier) {
        next.calls(next.hello(), Outcome.ROUTED);
        Packet challenge = earlier.ofTarget(ACK, 99, 500, 0);
        story.target(challenge).answered(HELLO_TAKEN, RejectRows.reset(challenge, RST, earlier.isn + 501, 0));
        Packet wakeup = next.fed(next.stream.length, next.stream.length);
        story.ticksAfter(0, wakeup);
        story.client(wakeup).sent(story.forwarded(next.call()));
        next.isAnswered();
    }

    private static void forges(Story story, Caller caller, int... kinds) {
        Caller forger = caller.successor();
        forger.getsCookie();
        forger.cookie += 1 << 30;
        for (int flags : kinds) {
            story.client(forger.segment(flags, 0, 0)).dropped(HELLO_DROPPED);
        }
    }
}
