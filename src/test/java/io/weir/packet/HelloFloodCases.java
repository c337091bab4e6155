// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.SniTables.Outcome;
import io.weir.packet.Transport.Tcp;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

/**
 * Tests SNI routing under floods. Covers SYN cookies, and the eviction of connections whose ClientHello is pending.
 * These tests run as part of {@link HelloTest}.
 */
abstract class HelloFloodCases extends HelloFixture {

    @Test
    void a_flood_of_syns_and_forged_acks_does_not_harm_real_connections() {
        // Real connections must survive the flood. The flood must also leave no half-open flows and no ClientHello
        // buffers behind.
        runCases(1, random -> {
            SniConnection established = new SniConnection(script);
            SniConnection pending = established.next();
            established.connect();
            pending.clientHandshake();
            SniConnection spoofed = new SniConnection(script);
            for (spoofed.port = 30_000; spoofed.port < 45_000; spoofed.port++) {
                spoofed.isn = 1_000_000 + random.nextInt(1 << 30);
                spoofed.cookie = Tcp.parse(send(spoofed.syn())).sequence() + (1 << 30);
                // Forge only a few ACKs. Each has a 1 in 2^24 chance of containing a valid SYN cookie by accident,
                // which would make the test fail.
                if (spoofed.port % 200 < 2) {
                    send(spoofed.hello());
                }
            }
            assertThat(path.hellos().pending()).hasSize(1);
            assertThat(path.tables().read().halfOpen()).isEmpty();
            established.exchangeData();
            pending.expectSynToTarget(pending.hello(), Outcome.ROUTED);
            pending.completeTargetHandshake();
        });
    }

    /** Also checks that the counter of evictions is correct. */
    @Test
    void the_oldest_connections_are_evicted_when_the_table_of_client_hellos_is_full() {
        runCases(1, random -> {
            int idleCount = 4 * SniTables.CAPACITY;
            openIdleConnections(10_000, idleCount);
            assertThat(path.hellos().pending()).hasSize(SniTables.CAPACITY);
            SniConnection connection = new SniConnection(script);
            assertThat(path.hellos().takeOutcomes())
                    .hasSize(idleCount - SniTables.CAPACITY)
                    .containsOnly(Outcome.EVICTED);
            connection.requestCookie();
            connection.expectSynToTarget(script.fromClient(connection.hello())
                    .countingHello(Outcome.ROUTED)
                    .countingHello(Outcome.EVICTED));
            openIdleConnections(30_000, 500);
            assertThat(path.hellos().takeOutcomes()).hasSize(500);
            connection.completeTargetHandshake();

            path.hellos().age(3);
            List<Integer> wokenPorts = new ArrayList<>();
            for (int tick = 0; tick < 20; tick++) {
                path.hellos().tick();
                path.hellos()
                        .takeInjected()
                        .forEach(frame -> wokenPorts.add(Tcp.parse(frame).sourcePort()));
            }
            assertThat(Set.copyOf(wokenPorts))
                    .as("ports woken by one second of timer ticks")
                    .hasSize(SniTables.CAPACITY - 1)
                    .hasSameSizeAs(wokenPorts);
        });
    }

    @Test
    void a_connection_is_reset_if_its_partial_client_hello_was_evicted() {
        // Weir buffers incomplete ClientHellos in a hash table. A full bucket evicts its oldest entry. The evicted
        // bytes are lost, so Weir cannot forward them to a target.
        runCases(1, random -> {
            SniConnection partial = new SniConnection(script);
            SniConnection connecting = partial.next();
            SniConnection retransmitting = connecting.next();
            int end = partial.stream.length;
            // Weir remembers only its latest evictions. So verify each connection's RST before evicting the next one.
            openAndEvict(partial, 50, () -> {});
            script.fromClient(partial.dataSegment(50, end)).replied(Reason.CONNECTION_UNKNOWN, partial.reset());

            openAndEvict(
                    connecting,
                    50,
                    () -> connecting.expectSynToTarget(connecting.dataSegment(50, end), Outcome.ROUTED));
            script.fromClient(connecting.dataSegment(50, end)).replied(Reason.CONNECTION_UNKNOWN, connecting.reset());
            assertThat(path.tables().read().halfOpen()).isEmpty();

            // A client that resends its whole ClientHello survives the eviction.
            openAndEvict(retransmitting, 50, () -> {});
            retransmitting.expectSynToTarget(script.fromClient(retransmitting.hello())
                    .countingHello(Outcome.ROUTED)
                    .countingHello(Outcome.EVICTED));
            retransmitting.completeTargetHandshake();
        });
    }

    /**
     * Opens a connection, sends part of its ClientHello, and runs the callback. Finally evicts the connection by
     * filling the table of pending ClientHellos.
     */
    private void openAndEvict(SniConnection connection, int bytes, Runnable beforeEviction) {
        path.hellos().clear();
        connection.clientHandshake();
        connection.assertAcknowledged(connection.dataSegment(0, bytes), bytes);
        beforeEviction.run();
        openIdleConnections(10_000, 4 * SniTables.CAPACITY);
        assertThat(path.hellos().takeOutcomes()).containsOnly(Outcome.EVICTED);
    }

    @Test
    void expired_altered_and_stolen_syn_cookies_are_rejected() {
        runCases(1, random -> {
            SniConnection connection = new SniConnection(script);
            SniConnection expired = connection.next();
            path.hellos().setCookiePeriod(100);
            connection.requestCookie();
            expired.requestCookie();
            path.hellos().setCookiePeriod(101);
            SniConnection attacker = expired.next();
            attacker.cookie = connection.cookie;
            send(attacker.hello());
            attacker.port = connection.port;
            for (int bit = 0; bit < Integer.SIZE; bit++) {
                attacker.cookie = connection.cookie ^ (1 << bit);
                send(attacker.hello());
            }
            assertThat(path.hellos().pending()).isEmpty();
            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
            path.hellos().setCookiePeriod(102);
            send(expired.hello());
            assertThat(path.hellos().takeOutcomes()).isEmpty();
        });
    }

    @Test
    void a_syn_cookie_stays_valid_for_the_whole_client_hello_timeout() {
        runCases(1, random -> {
            SniConnection connection = new SniConnection(script);
            path.hellos().configure(8 * 32_000, true); // timeout: 8 SYN cookie periods of 32 s each
            path.hellos().setCookiePeriod(800);
            connection.requestCookie();
            path.hellos().setCookiePeriod(808);
            connection.expectSynToTarget(connection.hello(), Outcome.ROUTED);
        });
    }

    private void openIdleConnections(int firstPort, int count) {
        SniConnection idle = new SniConnection(script);
        for (idle.port = firstPort; idle.port < firstPort + count; idle.port++) {
            idle.cookie = Tcp.parse(send(idle.syn())).sequence();
            send(idle.dataSegment(0, 0));
        }
    }

    private static byte[] send(Packet packet) {
        return path.process(Hook.XDP, Side.CLIENTS, packet.frame(), 0).frame();
    }
}
