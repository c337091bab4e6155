package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.stats.Reason.CONNECTION_UNKNOWN;
import static io.weir.stats.Reason.HELLO_REJECTED;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.weir.packet.Hellos.Outcome;
import java.util.Arrays;
import java.util.List;

/** Test cases for the options {@code :hello-timeout-ms} and {@code :when-no-name}. */
final class HelloTimeoutRows {

    private HelloTimeoutRows() {}

    static List<Row> all() {
        return List.of(
                Tenants.row("a silent client gets the default target after its proxy's timeout", (story, caller) -> {
                    story.path().hellos().configure(500, false);
                    caller.saying(new byte[0], OTHER_TARGET).opens();
                    caller.calls(caller.isWokenAfter(0.5).reading(Outcome.SILENT));
                    caller.isAnswered();
                }),
                Tenants.row("a hello that starts just before the timeout gets time to complete", (story, caller) -> {
                    story.path().hellos().configure(30_000, true);
                    caller.opens();
                    story.ticksAfter(29.5);
                    caller.isAcknowledged(caller.bytes(0, 50), 50);
                    story.ticksAfter(7);
                    caller.calls(caller.bytes(50, caller.stream.length), Outcome.ROUTED);
                }),
                Tenants.row("a silent client's keepalives are answered", (story, caller) -> {
                    caller.opens();
                    caller.isAcknowledged(caller.bytes(-1, -1), 0);
                    caller.calls(caller.hello(), Outcome.ROUTED);
                }),
                Tenants.row("a client still counts as silent after a PROXY header", (story, caller) -> {
                    byte[] header = ProxyHeader.v2(9);
                    caller.saying(header, OTHER_TARGET).opens();
                    caller.isAcknowledged(caller.hello(), header.length);
                    caller.calls(caller.isWokenAfter(3).reading(Outcome.SILENT));
                    caller.replays(story.target(caller.synAck()), caller.replay(header.length));
                    caller.isSettled();
                }),
                Tenants.row(
                        "with :reject a silent client is reset, and again if its hello still comes",
                        (story, caller) -> {
                            story.path().hellos().configure(30_000, true);
                            caller.saying(new byte[0], OTHER_TARGET).opens();
                            caller.isWokenAfter(30).reading(Outcome.SILENT).answered(HELLO_REJECTED, caller.reset());
                            caller.saying(ClientHello.of(Tenants.NAME), TARGET);
                            story.client(caller.hello()).answered(CONNECTION_UNKNOWN, caller.reset());
                            story.ticksAfter(60);
                        },
                        HELLO_REJECTED,
                        CONNECTION_UNKNOWN),
                Tenants.row(
                        "with :reject half a hello is reset, and so are a malformed one and another protocol",
                        (story, caller) -> {
                            story.path().hellos().configure(30_000, true);
                            caller.saying(Arrays.copyOf(caller.stream, 60), OTHER_TARGET)
                                    .opens();
                            caller.isAcknowledged(caller.hello(), 60);
                            caller.isWokenAfter(37)
                                    .reading(Outcome.INCOMPLETE)
                                    .answered(HELLO_REJECTED, caller.reset());
                            isRejected(story, caller, ClientHello.of(""), Outcome.UNREADABLE);
                            isRejected(story, caller, "GET /".getBytes(ISO_8859_1), Outcome.NOT_TLS);
                        },
                        HELLO_REJECTED),
                Tenants.row("with :reject a hello that was read is served, with any name or none", (story, caller) -> {
                    story.path().hellos().configure(30_000, true);
                    caller.saying(ClientHello.of("example.net"), OTHER_TARGET).connects(Outcome.UNKNOWN_NAME);
                    caller.next()
                            .saying(ClientHello.records(ClientHello.message(), 999), OTHER_TARGET)
                            .connects(Outcome.NO_NAME);
                }));
    }

    private static void isRejected(Story story, Caller caller, byte[] stream, Outcome outcome) {
        caller.port++;
        caller.saying(stream, OTHER_TARGET).opens();
        story.client(caller.hello()).reading(outcome).answered(HELLO_REJECTED, caller.reset());
    }
}
