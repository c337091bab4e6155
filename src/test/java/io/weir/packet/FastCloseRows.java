// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.ClosingRows.CLOSED_BY_TARGET;
import static io.weir.packet.ClosingRows.FIN_CLIENT;
import static io.weir.packet.ClosingRows.FIN_TARGET;
import static io.weir.packet.ClosingRows.ackOfClientFin;
import static io.weir.packet.FastPathRows.assertFast;
import static io.weir.packet.FastPathRows.assertInvalidCopiesPass;
import static io.weir.packet.FastPathRows.usesSlowPath;
import static io.weir.packet.FlowRows.assertStates;
import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.VIP;
import static io.weir.packet.Transport.ACK;
import static io.weir.packet.Transport.FIN;
import static io.weir.packet.Transport.RST;
import static io.weir.packet.Transport.TCP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.DirectReturnRows.DsrClient;
import io.weir.packet.Tables.State;
import io.weir.stats.Reason;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Test cases for closing a TCP connection in the XDP fast path, and for the packets that it leaves to the slow path. */
final class FastCloseRows {

    private FastCloseRows() {}

    static List<Row> all() {
        Stream<Row> generalCases = Stream.of(ClosingRows.all(), SourcePortRows.all())
                .flatMap(List::stream)
                .filter(row -> row.hooks().contains(Hook.XDP));
        return Stream.of(generalCases, fast(), DsrVariant.ALL.stream().map(FastCloseRows::directReturn), slow())
                .flatMap(rows -> rows)
                .map(Row::withCachedNextHop)
                .toList();
    }

    private static Stream<Row> fast() {
        return Stream.of(
                Row.of("a close that the client begins takes the fast path", script -> {
                    script.handshake();
                    assertFast(script, () -> {
                        script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                        script.sendReply(ackOfClientFin(script, ACK));
                        assertStates(script, State.ESTABLISHED, FIN_CLIENT);
                        script.sendReply(ackOfClientFin(script, FIN | ACK));
                        script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                    });
                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                }),
                Row.of("a close that the target begins takes the fast path", script -> {
                    script.handshake();
                    assertFast(script, () -> {
                        script.sendReply(script.tcp(TARGET, CLIENT, FIN | ACK));
                        script.sendRequest(script.tcp(CLIENT, VIP, ACK));
                        assertStates(script, State.ESTABLISHED, FIN_TARGET);
                        script.sendRequest(script.tcp(CLIENT, VIP, FIN | ACK));
                        assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET);
                        script.sendReply(ackOfClientFin(script, ACK));
                    });
                    assertStates(script, State.CLOSING, FIN_CLIENT | FIN_TARGET | CLOSED_BY_TARGET);
                }),
                Row.of("a close in full NAT takes the fast path", script -> {
                    script.setModes(FullNatRows.FULL_NAT);
                    SnatConnection connection = SnatConnection.defaults(script).connect();
                    assertFast(script, () -> SourcePortRows.closeFromTarget(connection, 0x1000_0000));
                    assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().state())
                            .isEqualTo(State.CLOSING);
                }),
                Row.of("the fast path adds the packets of a closing flow to its totals", script -> {
                    script.configure(Setup::withTotals);
                    ClosingRows.openAndClose(script);
                    Packet ack = script.tcp(CLIENT, VIP, ACK);
                    assertFast(script, () -> script.sendRequest(ack));
                    // The client has also sent the handshake's ACK and a FIN, of the same length.
                    assertThat(script.path().tables().read().totals())
                            .contains(Map.entry(
                                    script.key(CLIENT, VIP, TCP), new Tables.Totals(3, 3L * ack.ipBytes().length)));
                }));
    }

    private static Row directReturn(DsrVariant variant) {
        return Row.of("a FIN takes the fast path in direct return, " + variant, script -> {
            DsrClient dsr = DsrClient.of(script, variant);
            dsr.connect(CLIENT, TARGET);
            assertFast(script, () -> {
                dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, FIN | ACK));
                dsr.assertReaches(TARGET, script.tcp(CLIENT, VIP, ACK));
            });
            assertThat(script.flow(CLIENT, VIP, TCP).orElseThrow().flags()).isEqualTo(FIN_CLIENT | FIN_TARGET);
        });
    }

    private static Stream<Row> slow() {
        return Stream.of(
                Row.of("an RST and the packets after it take the slow path", script -> {
                    script.handshake();
                    for (int flags : List.of(RST, FIN | ACK, ACK)) {
                        assertThat(usesSlowPath(script, () -> script.sendRequest(script.tcp(CLIENT, VIP, flags))))
                                .isTrue();
                    }
                }),
                Row.of("a FIN that XDP cannot forward leaves the flow open", script -> {
                    script.handshake();
                    assertInvalidCopiesPass(script, Side.CLIENTS, script.tcp(CLIENT, VIP, FIN | ACK));
                    assertInvalidCopiesPass(script, Side.SERVERS, script.tcp(TARGET, CLIENT, FIN | ACK));
                    assertStates(script, State.ESTABLISHED, 0);
                }),
                Row.of("a forged FIN is counted once, even if the next hop to the client is stale", script -> {
                            script.handshake();
                            script.advanceTime(2);
                            Packet forged = script.tcp(TARGET, CLIENT, FIN | ACK);
                            script.inject(Side.CLIENTS, forged)
                                    .withReason(Reason.REPLY_UNPROVEN)
                                    .sent(script.returned(forged));
                            assertStates(script, State.ESTABLISHED, 0);
                        })
                        .counting(Reason.REPLY_UNPROVEN));
    }
}
