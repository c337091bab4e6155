// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.packet.Hellos.Outcome;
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
    void a_syn_flood_with_forged_cookies_does_not_harm_real_connections() {
        // Real connections must survive the flood. The flood must also leave no half-open flows and no ClientHello
        // buffers behind.
        times(1, random -> {
            Caller established = new Caller(story);
            Caller waiting = established.next();
            established.connects();
            waiting.opens();
            Caller forger = new Caller(story);
            for (forger.port = 30_000; forger.port < 45_000; forger.port++) {
                forger.isn = 1_000_000 + random.nextInt(1 << 30);
                forger.cookie = Tcp.in(pass(forger.syn())).sequence() + (1 << 30);
                // Forge only a few ACKs. Each has a 1 in 2^24 chance of containing a valid SYN cookie by accident,
                // which would make the test fail.
                if (forger.port % 200 < 2) {
                    pass(forger.hello());
                }
            }
            assertThat(path.hellos().waiting()).hasSize(1);
            assertThat(path.tables().read().halfOpen()).isEmpty();
            established.talks();
            waiting.calls(waiting.hello(), Outcome.ROUTED);
            waiting.isAnswered();
        });
    }

    /** Also checks that the counter of evictions is correct. */
    @Test
    void the_oldest_connections_are_evicted_when_the_table_of_client_hellos_is_full() {
        times(1, random -> {
            int silent = 4 * Hellos.PLACES;
            holdPlaces(10_000, silent);
            assertThat(path.hellos().waiting()).hasSize(Hellos.PLACES);
            Caller caller = new Caller(story);
            assertThat(path.hellos().counted()).hasSize(silent - Hellos.PLACES).containsOnly(Outcome.EVICTED);
            caller.getsCookie();
            caller.calls(story.client(caller.hello()).reading(Outcome.ROUTED).reading(Outcome.EVICTED));
            holdPlaces(30_000, 500);
            assertThat(path.hellos().counted()).hasSize(500);
            caller.isAnswered();

            path.hellos().age(3);
            List<Integer> woken = new ArrayList<>();
            for (int tick = 0; tick < 20; tick++) {
                path.hellos().tick();
                path.hellos().fed().forEach(frame -> woken.add(Tcp.in(frame).sourcePort()));
            }
            assertThat(Set.copyOf(woken))
                    .as("ports woken by one second of timer ticks")
                    .hasSize(Hellos.PLACES - 1)
                    .hasSameSizeAs(woken);
        });
    }

    @Test
    void a_connection_is_reset_if_its_partial_client_hello_was_evicted() {
        // An eviction discards the part of the ClientHello that the data path has buffered. The connection survives
        // only if the client resends the whole ClientHello.
        times(1, random -> {
            Caller reading = new Caller(story);
            Caller calling = reading.next();
            Caller repeating = calling.next();
            int end = reading.stream.length;
            // Evict one connection at a time. The data path remembers evicted connections in a small hash table, where
            // a second eviction could overwrite the entry of the first.
            givesWayAfter(reading, 50, () -> {});
            story.client(reading.bytes(50, end)).answered(Reason.CONNECTION_UNKNOWN, reading.reset());

            givesWayAfter(calling, 50, () -> calling.calls(calling.bytes(50, end), Outcome.ROUTED));
            story.client(calling.bytes(50, end)).answered(Reason.CONNECTION_UNKNOWN, calling.reset());
            assertThat(path.tables().read().halfOpen()).isEmpty();

            givesWayAfter(repeating, 50, () -> {});
            repeating.calls(
                    story.client(repeating.hello()).reading(Outcome.ROUTED).reading(Outcome.EVICTED));
            repeating.isAnswered();
        });
    }

    /**
     * Opens a connection, sends part of its ClientHello, and runs the callback. Finally evicts the connection by
     * filling the table of pending ClientHellos.
     */
    private void givesWayAfter(Caller caller, int bytes, Runnable then) {
        path.hellos().clear();
        caller.opens();
        caller.isAcknowledged(caller.bytes(0, bytes), bytes);
        then.run();
        holdPlaces(10_000, 4 * Hellos.PLACES);
        assertThat(path.hellos().counted()).containsOnly(Outcome.EVICTED);
    }

    @Test
    void expired_altered_and_stolen_syn_cookies_are_rejected() {
        times(1, random -> {
            Caller caller = new Caller(story);
            Caller late = caller.next();
            path.hellos().enterPeriod(100);
            caller.getsCookie();
            late.getsCookie();
            path.hellos().enterPeriod(101);
            Caller thief = late.next();
            thief.cookie = caller.cookie;
            pass(thief.hello());
            thief.port = caller.port;
            for (int bit = 0; bit < Integer.SIZE; bit++) {
                thief.cookie = caller.cookie ^ (1 << bit);
                pass(thief.hello());
            }
            assertThat(path.hellos().waiting()).isEmpty();
            caller.calls(caller.hello(), Outcome.ROUTED);
            path.hellos().enterPeriod(102);
            pass(late.hello());
            assertThat(path.hellos().counted()).isEmpty();
        });
    }

    @Test
    void a_syn_cookie_stays_valid_for_the_whole_client_hello_timeout() {
        times(1, random -> {
            Caller caller = new Caller(story);
            path.hellos().configure(8 * 32_000, true); // timeout: 8 SYN cookie periods of 32 s each
            path.hellos().enterPeriod(800);
            caller.getsCookie();
            path.hellos().enterPeriod(808);
            caller.calls(caller.hello(), Outcome.ROUTED);
        });
    }

    private void holdPlaces(int firstPort, int count) {
        Caller silent = new Caller(story);
        for (silent.port = firstPort; silent.port < firstPort + count; silent.port++) {
            silent.cookie = Tcp.in(pass(silent.syn())).sequence();
            pass(silent.bytes(0, 0));
        }
    }

    private static byte[] pass(Packet packet) {
        return path.pass(Hook.XDP, Side.CLIENTS, packet.frame(), 0).frame();
    }
}
