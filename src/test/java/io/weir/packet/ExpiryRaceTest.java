package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.lab.Await;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.Tables.State;
import io.weir.testing.KernelTest;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

/** Runs flow expiry as fast as possible while packets close and reopen the same flows. */
@KernelTest
class ExpiryRaceTest extends PacketNamespaceTest {

    private static final int ROUNDS = 5_000;

    @Test
    void a_new_flow_survives_if_expiry_concurrently_frees_the_same_slot() {
        withDataPath(Row.DEFAULT_CAPACITY, path -> {
            path.install(Setup.defaults());
            CompletableFuture<?> workers = CompletableFuture.allOf(
                    CompletableFuture.runAsync(() -> churn(path, Role.CLIENT), ExpiryRaceTest::startThread),
                    CompletableFuture.runAsync(() -> churn(path, Role.OTHER_CLIENT), ExpiryRaceTest::startThread));
            path.expireDuring(workers);
            assertFlowCounts(path);
        });
    }

    /** Opens one connection after another from the same client port. The target resets each before the next SYN. */
    private static void churn(DataPath path, Role client) {
        byte[] syn = packet(client, Role.VIP, Transport.SYN);
        byte[] synAck = packet(Role.TARGET, client, Transport.SYN | Transport.ACK);
        byte[] ack = packet(client, Role.VIP, Transport.ACK);
        byte[] reset = packet(Role.TARGET, client, Transport.RST);
        for (int i = 0; i < ROUNDS; i++) {
            path.runProgram(Hook.XDP, Side.SERVERS, reset, 0);
            path.runProgram(Hook.XDP, Side.CLIENTS, syn, 0);
            path.runProgram(Hook.XDP, Side.SERVERS, synAck, 0);
            path.runProgram(Hook.XDP, Side.CLIENTS, ack, 0);
            // Send the ACK again, in case the expiry timer held the flow's lock when the first ACK arrived.
            path.runProgram(Hook.XDP, Side.CLIENTS, ack, 0);
        }
    }

    /** Runs the task on a new thread, which inherits the caller's network namespace. */
    private static void startThread(Runnable task) {
        Thread.ofPlatform().start(task);
    }

    private static byte[] packet(Role from, Role to, int flags) {
        boolean isFromTarget = from == Role.TARGET;
        Transport.Tcp segment = new Transport.Tcp(
                from.port(),
                to.port(),
                flags,
                isFromTarget ? PacketScript.TARGET_ISN : PacketScript.CLIENT_ISN,
                isFromTarget ? PacketScript.CLIENT_ISN + 1 : PacketScript.TARGET_ISN + 1,
                new byte[0],
                new byte[0]);
        return Packet.between(Family.V4, from, to, segment).frame();
    }

    private static void assertFlowCounts(DataPath path) {
        Await.until(
                "expiry has removed the last ended flows", () -> path.tables().flowCount() <= 2);
        assertThat(path.tables().flowCount()).isEqualTo(2);
        Tables tables = path.tables().read();
        List<Tables.Flow> forward =
                tables.flows().values().stream().filter(flow -> !flow.isReply()).toList();
        assertThat(forward).hasSize(2).extracting(Tables.Flow::state).containsOnly(State.ESTABLISHED);
        assertThat(tables.flows()).hasSize(4);
        assertThat(tables.halfOpen()).isEmpty();
        assertThat(path.counters().targets().get(Setup.index(Role.TARGET, Family.V4)))
                .containsEntry(Count.ACTIVE, 2L);
    }
}
