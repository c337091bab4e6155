package io.weir.packet;

import static io.weir.packet.Role.TARGET;
import static io.weir.packet.SynOptions.ABSENT;
import static io.weir.packet.Transport.ACK;
import static io.weir.stats.Reason.HELLO_TAKEN;

import java.util.List;
import java.util.Map;

/**
 * Test cases for TCP options on connections that are routed by SNI. The data path does one handshake with the client
 * and another with the target, and then joins the two connections. So both handshakes must agree on options such as
 * SACK.
 */
final class OfferRows {

    /** SYN-ACK options with only an MSS. Linux sends these with a SYN cookie if the SYN had no timestamps. */
    private static final SynOptions BY_COOKIE = new SynOptions(1460, false, ABSENT);

    private OfferRows() {}

    static List<Row> all() {
        return List.of(
                Tenants.row("once a target has declined SACK, neither end is offered it", (story, caller) -> {
                    caller.targetOptions = BY_COOKIE;
                    caller.connects();
                    Caller later = caller.next();
                    later.isOfferedSack = false;
                    later.connects();
                }),
                Tenants.row("SACK is offered again a day after a target's last SYN cookie", (story, caller) -> {
                    caller.targetOptions = BY_COOKIE;
                    caller.connects();
                    caller.isOfferedSack = false;
                    for (SynOptions answer : List.of(BY_COOKIE, new SynOptions(1460, false, 7))) {
                        story.path().hellos().ageSackByDays(0.6);
                        caller.port++;
                        caller.targetOptions = answer;
                        caller.connects();
                    }
                    story.path().hellos().ageSackByDays(0.6);
                    caller.next().getsCookie();
                }),
                Tenants.row("a client without SACK does not disable it for other clients", (story, caller) -> {
                    caller.options = new SynOptions(1460, false, 7);
                    caller.targetOptions = BY_COOKIE;
                    caller.connects();
                    caller.next().connects();
                }),
                Tenants.row("a target is offered the client's exact MSS", (story, caller) -> {
                    for (int mss : new int[] {88, 511, 512, 1152, 1380, 1452, 8960}) {
                        caller.port++;
                        caller.options = new SynOptions(mss, true, 7);
                        caller.calls();
                    }
                }),
                Tenants.row(
                        "a target is offered a slightly smaller MSS if a flood has evicted the exact one",
                        (story, caller) -> Map.of(
                                        511, 48, 512, 512, 536, 512, 1152, 1140, 1220, 1220, 1360, 1340, 1452, 1440,
                                        8960, 1460)
                                .forEach((said, told) -> {
                                    caller.port++;
                                    caller.options = new SynOptions(said, true, 7);
                                    caller.getsCookie();
                                    story.path().hellos().forgetExactMss();
                                    caller.options = new SynOptions(told, true, 7);
                                    caller.calls();
                                })),
                Tenants.row(
                        "a target that echoes a client's small MSS does not lower it for other clients",
                        (story, caller) -> {
                            caller.options = new SynOptions(512, true, 7);
                            caller.targetOptions = caller.options;
                            caller.saying(ClientHello.ofLength(1400), TARGET).calls();
                            caller.replays(caller.confirmed(story.target(caller.synAck())), caller.replay(512));
                            caller.next().connects();
                        }),
                Tenants.row("a target's MSS below 536 holds for each replay and for later clients", (story, caller) -> {
                    caller.targetOptions = new SynOptions(512, true, 7);
                    caller.saying(ClientHello.ofLength(1400), TARGET).opens();
                    caller.isAcknowledged(caller.bytes(0, 50), 50);
                    caller.calls(caller.bytes(50, 1400), Hellos.Outcome.ROUTED);
                    Packet quoted = caller.ofClient(ACK, 50, caller.cookie + 1, 0, new byte[0], new byte[0])
                            .withIdentification(0);
                    story.target(caller.synAck())
                            .feeding(caller.replay(512))
                            .answered(
                                    HELLO_TAKEN,
                                    story.v4()
                                            ? RejectRows.error(quoted, 3, 4, 552)
                                            : RejectRows.error(quoted, 2, 0, 572));
                    caller.replays(caller.isWokenAfter(0.2), caller.replay(512));
                    Caller later = caller.next();
                    later.offeredMss = 512;
                    later.getsCookie();
                }));
    }
}
