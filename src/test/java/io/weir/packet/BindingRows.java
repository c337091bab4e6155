package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.SYN;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_DROPPED;
import static io.weir.stats.Reason.HELLO_TAKEN;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.ControlPlane.Rate;
import io.weir.model.ControlPlane.RateLimits;
import io.weir.packet.Counters.Count;
import io.weir.packet.Hellos.Outcome;
import io.weir.stats.Reason;
import java.util.List;
import java.util.stream.Stream;

/**
 * Test cases for the handshake with the target, which starts once the data path has read the TLS ClientHello. They
 * cover the target's answers, lost packets, refused connections and limits.
 */
final class BindingRows {

    private BindingRows() {}

    static List<Row> all() {
        return Stream.of(answers(), losses(), refusals(), limits())
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> answers() {
        return Stream.of(
                        Tenants.everywhere(
                                "the target's SYN-ACK triggers the replay of the hello and of later data",
                                (story, caller) -> {
                                    int hello = caller.stream.length;
                                    caller.calls();
                                    caller.stream = ClientHello.join(caller.stream, ClientHello.noise(1400));
                                    story.client(caller.bytes(hello, hello + 1400))
                                            .dropped(HELLO_TAKEN);
                                    caller.isAnswered();
                                    assertThat(story.path().hellos().waiting()).isEmpty();
                                }),
                        Tenants.everywhere(
                                "bytes that Weir acknowledged are resent until the target has them all",
                                (story, caller) -> {
                                    caller.saying(ClientHello.ofLength(1801), TARGET)
                                            .isReplayed(1400);
                                    caller.replays(story.target(caller.synAck()), caller.replay(caller.offeredMss));
                                    caller.receives(caller.ofTarget(ACK, 0, 1399, 0));
                                    caller.replays(caller.isWokenAfter(0.2), caller.replay(story.v4() ? 536 : 1220));
                                    caller.replays(caller.isWokenAfter(0.4), caller.replay(story.v4() ? 536 : 1220));
                                    Packet ack = caller.ofTarget(ACK, 0, 1400, 0);
                                    caller.receives(caller.confirmed(story.target(ack)), ack);
                                    story.ticksAfter(60);
                                }),
                        Tenants.everywhere(
                                "a SYN-ACK that is sent again reaches the client, which acknowledges it",
                                (story, caller) -> {
                                    caller.connects();
                                    caller.receives(caller.synAck());
                                    caller.talks();
                                }),
                        Tenants.everywhere(
                                "a target's RST for another SYN is ignored",
                                (story, caller) -> {
                                    caller.calls();
                                    story.target(caller.ofTarget(RST | ACK, 0, 1, 0))
                                            .dropped(HELLO_DROPPED);
                                    caller.isAnswered();
                                },
                                HELLO_DROPPED),
                        Tenants.everywhere(
                                "a target in TIME-WAIT that answers the SYN by an ACK is reset and gets the SYN again",
                                (story, caller) -> {
                                    caller.calls();
                                    Packet ack = caller.ofTarget(ACK, 99, 500, 0);
                                    story.target(ack)
                                            .answered(HELLO_TAKEN, RejectRows.reset(ack, RST, caller.isn + 501, 0));
                                    Packet wakeup = caller.fed(caller.stream.length, caller.stream.length);
                                    story.ticksAfter(0, wakeup);
                                    story.client(wakeup).sent(story.forwarded(caller.call()));
                                    caller.isAnswered();
                                }),
                        List.of(Tenants.row(
                                "a stray target ACK passes if the client has a direct connection from that port",
                                (story, caller) -> {
                                    story.at(
                                                    Hook.INGRESS,
                                                    Side.CLIENTS,
                                                    story.tcp(CLIENT, TARGET, ACK)
                                                            .frame())
                                            .passed(Reason.NOT_SERVICE);
                                    caller.calls();
                                    story.target(caller.ofTarget(ACK, 99, 500, 0))
                                            .passed(Reason.NOT_SERVICE);
                                    caller.isAnswered();
                                },
                                Reason.NOT_SERVICE)),
                        Tenants.everywhere("a SYN-ACK for another SYN is reset", (story, caller) -> {
                            caller.calls();
                            Packet stale = caller.ofTarget(SYN | ACK, -1, 500, 0);
                            story.target(stale)
                                    .answered(HELLO_TAKEN, RejectRows.reset(stale, RST, caller.isn + 501, 0));
                            caller.isAnswered();
                        }),
                        Tenants.everywhere(
                                "a target's refusal reaches the client with exactly the sequence number that it expects",
                                (story, caller) -> {
                                    caller.next().connects();
                                    caller.calls();
                                    caller.targetIsn = -1;
                                    caller.targetWindow = 0;
                                    Packet refusal = caller.ofTarget(RST | ACK, 0, 0, 0);
                                    caller.receives(story.target(refusal).counting(Count.HANDSHAKE_RESETS), refusal);
                                    assertThat(story.halfOpen(CLIENT, VIP, Transport.TCP))
                                            .isEmpty();
                                    story.ticksAfter(60);
                                }),
                        Tenants.everywhere("replays stop when the target resets", (story, caller) -> {
                            caller.isReplayed(50);
                            Packet reset = caller.ofTarget(RST, 0, 0, 0);
                            caller.receives(
                                    caller.confirmed(story.target(reset)).counting(Count.EARLY_RESETS), reset);
                            story.ticksAfter(60);
                        }),
                        Tenants.everywhere(
                                "a target's small MSS is reported to this client and offered to the next",
                                (story, caller) -> {
                                    caller.targetOptions = new SynOptions(1300, true, 7);
                                    caller.saying(ClientHello.ofLength(1400), TARGET)
                                            .calls();
                                    Packet next = caller.ofClient(
                                                    ACK, 0, caller.cookie + 1, 0, new byte[0], new byte[0])
                                            .withIdentification(0);
                                    caller.confirmed(story.target(caller.synAck()))
                                            .feeding(caller.replay(1300))
                                            .answered(
                                                    HELLO_TAKEN,
                                                    story.v4()
                                                            ? RejectRows.error(next, 3, 4, 1340)
                                                            : RejectRows.error(next, 2, 0, 1360));
                                    Caller later = caller.next();
                                    later.offeredMss = 1300;
                                    later.getsCookie();
                                }))
                .flatMap(List::stream)
                .toList();
    }

    private static List<Row> losses() {
        return List.of(
                Tenants.row(
                        "a hello replaces a lost ACK, but a later segment does not",
                        (story, caller) -> {
                            caller.getsCookie();
                            story.client(caller.bytes(50, 60)).dropped(HELLO_DROPPED);
                            caller.calls(caller.hello(), Outcome.ROUTED);
                            caller.isAnswered();
                        },
                        HELLO_DROPPED),
                Tenants.row(
                        "data after seven gaps is buffered, and data after an eighth must be retransmitted",
                        (story, caller) -> {
                            caller.opens();
                            for (int at = 10; at <= 70; at += 10) {
                                caller.isAcknowledged(caller.bytes(at, at + 5), 0);
                            }
                            story.client(caller.bytes(80, 85)).dropped(HELLO_DROPPED);
                            caller.isAcknowledged(caller.bytes(0, 20), 25);
                            caller.isAcknowledged(caller.bytes(22, 80), 80);
                        },
                        HELLO_DROPPED),
                Tenants.row(
                        "the target gets the name that was read, even if the client retransmits other bytes",
                        (story, caller) -> {
                            caller.calls();
                            story.client(caller.saying(ClientHello.of("evil.example.com"), TARGET)
                                            .hello())
                                    .dropped(HELLO_TAKEN);
                            caller.saying(ClientHello.of(Tenants.NAME), TARGET).isAnswered();
                        }),
                Tenants.row(
                        "without the timer, the client's retransmission repeats the SYN, to another target if the first is gone",
                        (story, caller) -> {
                            caller.calls();
                            story.node(setup -> setup.sending(Tenants.EXACT_GROUP, THIRD_TARGET)
                                    .withholding(false, TARGET));
                            story.later(1);
                            caller.target = THIRD_TARGET;
                            caller.calls(story.client(caller.hello()));
                            caller.isAnswered();
                        }),
                Tenants.row("a FIN that passes during the replay counts when the target closes", (story, caller) -> {
                    caller.isReplayed(50);
                    caller.asks(caller.segment(FIN | ACK, caller.stream.length, caller.stream.length));
                    Packet fin = caller.ofTarget(FIN | ACK, 0, caller.stream.length + 1, 0);
                    caller.receives(caller.confirmed(story.target(fin)), fin);
                    assertThat(story.path().tables().count(Tables.State.CLOSING))
                            .isOne();
                }),
                Tenants.row("a target that has closed its side still gets the replay", (story, caller) -> {
                    caller.isReplayed(50);
                    caller.receives(caller.ofTarget(FIN | ACK, 0, 0, 0));
                    caller.replays(caller.isWokenAfter(0.2), caller.replay(536));
                    caller.asks(caller.segment(FIN | ACK, caller.stream.length, caller.stream.length));
                    caller.isSettled();
                    assertThat(story.path().tables().count(Tables.State.CLOSING))
                            .isOne();
                }),
                Tenants.row(
                        "a hello that was evicted after its SYN restarts with the client's retransmission",
                        (story, caller) -> {
                            caller.calls();
                            story.path().hellos().clear();
                            story.target(caller.synAck()).dropped(HELLO_DROPPED);
                            caller.calls(caller.hello(), Outcome.ROUTED);
                            caller.isAnswered();
                        },
                        HELLO_DROPPED),
                Tenants.row("evicting a hello after the target's answer does no harm", (story, caller) -> {
                    caller.isReplayed(50);
                    story.path().hellos().clear();
                    caller.isSettled();
                }));
    }

    private static List<Row> refusals() {
        return List.of(
                Tenants.row(
                        "the SYN to a silent target backs off, and finally each client packet gets a reset",
                        (story, caller) -> {
                            caller.calls();
                            for (int pause = 1; pause <= 8; pause *= 2) {
                                caller.isWokenAfter(pause).sent(story.forwarded(caller.call()));
                            }
                            caller.isWokenAfter(15.25).answered(Reason.TARGET_SILENT, caller.reset());
                            assertFlowIsGone(story, caller);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                Tenants.row(
                        "the client is reset if its target never acknowledges the replay",
                        (story, caller) -> {
                            caller.isReplayed(50);
                            story.later(Setup.SYN_SECONDS + 1);
                            story.client(caller.bytes(50, 60)).answered(Reason.TARGET_SILENT, caller.reset());
                            story.ticksAfter(60);
                        },
                        Reason.TARGET_SILENT),
                Tenants.row(
                        "a flow whose PROXY header is never acknowledged times out when its client is reset",
                        (story, caller) -> {
                            sendsProxyHeader(story, caller);
                            story.later(Setup.SYN_SECONDS + 1);
                            assertThat(story.halfOpen(CLIENT, VIP, Transport.TCP))
                                    .as("the flow, which outlasts the handshake timeout once its header is sent")
                                    .isPresent();
                            story.client(caller.hello()).answered(Reason.TARGET_SILENT, caller.reset());
                            assertFlowIsGone(story, caller);
                        },
                        Reason.TARGET_SILENT,
                        CONNECTION_UNKNOWN),
                Tenants.row("a client's RST reaches the target during the target's handshake", (story, caller) -> {
                    caller.calls();
                    caller.asks(caller.segment(RST, caller.stream.length, caller.stream.length));
                    assertThat(story.halfOpen(CLIENT, VIP, Transport.TCP)).isEmpty();
                    story.ticksAfter(60);
                }),
                Tenants.row(
                        "a name without a target waits for one, and never gets another tenant's",
                        (story, caller) -> {
                            story.node(setup -> setup.sending(Tenants.EXACT_GROUP));
                            caller.opens();
                            story.client(caller.hello()).reading(Outcome.ROUTED).dropped(Reason.NO_TARGET);
                            story.node(Tenants::added);
                            caller.calls(caller.isWokenAfter(1));
                            caller.isAnswered();
                        },
                        Reason.NO_TARGET),
                Tenants.row(
                        "with :reject a client whose name has no target is reset, while other names are served",
                        (story, caller) -> {
                            RejectRows.nobody(story);
                            caller.next().connects();
                            story.node(setup -> Tenants.added(setup).sending(Tenants.EXACT_GROUP));
                            caller.opens();
                            story.client(caller.hello()).reading(Outcome.ROUTED).rejected(caller.reset());
                            story.ticksAfter(60);
                        },
                        Reason.REJECTED));
    }

    /**
     * Opens a connection through a listener that uses the PROXY protocol. Checks that the target receives the PROXY
     * header, followed by the ClientHello.
     */
    private static void sendsProxyHeader(Story story, Caller caller) {
        byte[] header = ProxyProtocolRows.Headed.v2(story).header();
        caller.opens();
        Step hello = story.client(caller.hello()).reading(Outcome.ROUTED);
        // Weir inserts a PROXY header before the client's data, and lowers the initial sequence number to make room.
        // Build a second Caller with both changes, to predict the packets that the target sees.
        Caller shifted = new Caller(story).saying(ClientHello.join(header, caller.stream), TARGET);
        shifted.isn -= header.length;
        shifted.cookie = caller.cookie;
        shifted.calls(hello);
        Packet replay = caller.fed(0, caller.stream.length);
        story.target(shifted.synAck()).feeding(List.of(replay)).dropped(HELLO_TAKEN);
        shifted.asks(story.client(replay), shifted.fed(0, shifted.stream.length));
    }

    private static List<Row> limits() {
        return List.of(
                Tenants.row(
                        "only a verified client uses up its rate limit, and gets no cookie beyond it",
                        (story, caller) -> {
                            story.node(setup -> setup.withLimits(RateLimits.ofSources(new Rate(1, 1))));
                            caller.next().getsCookie();
                            caller.connects();
                            story.client(caller.next().syn()).dropped(Reason.SOURCE_LIMITED);
                            story.later(1);
                            caller.next().connects();
                        },
                        Reason.SOURCE_LIMITED),
                Tenants.row(
                        "a hello waits while its target's rate limit is exceeded",
                        (story, caller) -> {
                            story.node(setup -> setup.withLimits(RateLimits.ofTargets(new Rate(1, 1))));
                            caller.next().connects();
                            caller.opens();
                            story.client(caller.hello()).reading(Outcome.ROUTED).dropped(Reason.TARGET_LIMITED);
                            caller.calls(caller.isWokenAfter(1));
                            caller.isAnswered();
                        },
                        Reason.TARGET_LIMITED),
                Tenants.row(
                        "a handshake rate limit delays the target's SYN-ACK",
                        (story, caller) -> {
                            story.node(setup ->
                                    setup.withLimits(RateLimits.ofTargets(new Rate(1, 1, Rate.Count.HANDSHAKES))));
                            caller.calls();
                            caller.next().connects();
                            story.target(caller.synAck()).dropped(Reason.TARGET_LIMITED);
                            story.later(1);
                            caller.isAnswered();
                        },
                        Reason.TARGET_LIMITED));
    }

    private static void assertFlowIsGone(Story story, Caller caller) {
        assertThat(story.halfOpen(CLIENT, VIP, Transport.TCP))
                .as("the flow, for which a drain would wait")
                .isEmpty();
        story.client(caller.hello()).answered(CONNECTION_UNKNOWN, caller.reset());
        story.ticksAfter(60);
    }
}
