package io.weir.failover;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.failover.AdvertGaps.Gap;
import io.weir.failover.SchedulingDelays.Delay;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDateTime;
import java.time.ZoneId;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the code that diagnoses why a VIP moved. */
class VipMoveDiagnosisTest {

    private static final Instant START = Instant.ofEpochSecond(1_795_692_425L);

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            (backends) Receive advertisement timeout                                      | ADVERTS
            VRRP_Script(weir_ready) failed (exited with status 1)                         | SCRIPT
            (clients) Entering FAULT STATE                                                | FAULT
            Netlink reports eth0 down                                                     | INTERFACE
            (clients) Backup received priority 0 advertisement                            | GOODBYE
            (clients) Master received advert from 192.0.2.251 with higher priority 254, ours 253 | PRIORITY
            (clients) Entering MASTER STATE                                               | UNKNOWN
            """)
    void the_cause_of_a_vip_move_is_read_from_the_keepalived_log(String logLine, MoveCause cause) {
        assertThat(MoveCause.of(List.of("lb-1 keepalived: " + logLine))).isEqualTo(cause);
    }

    @Test
    void a_failed_keepalived_track_script_is_reported_as_the_cause_of_a_vip_move() {
        // The log shows both a failed script and the FAULT state. The failed script is the root cause.
        assertThat(MoveCause.of(List.of(
                        "lb-1 keepalived: VRRP_Script(weir_ready) failed (exited with status 1)",
                        "lb-1 keepalived: (clients) Entering FAULT STATE",
                        "lb-2 keepalived: (clients) Backup received priority 0 advertisement",
                        "lb-2 keepalived: (clients) Receive advertisement timeout")))
                .isEqualTo(MoveCause.SCRIPT);
    }

    @Test
    void a_keepalived_log_line_is_parsed_into_time_and_message() {
        Instant time = LocalDateTime.of(2026, 11, 6, 9, 15, 32)
                .atZone(ZoneId.systemDefault())
                .toInstant();

        assertThat(KeepalivedLine.parse("Fri Nov  6 09:15:32 2026: (clients) Entering MASTER STATE"))
                .contains(new KeepalivedLine(time, "(clients) Entering MASTER STATE"));
        assertThat(KeepalivedLine.parse("usage: keepalived")).isEmpty();
    }

    @Test
    void the_time_between_vrrp_packets_is_read_from_tcpdump_output() {
        AdvertGaps gaps = new AdvertGaps();

        assertThat(gaps.parse("tcpdump: data link type LINUX_SLL2")).isEmpty();
        assertThat(gaps.parse(advert(0, "eth1", "Out", 251))).isEmpty();
        assertThat(gaps.parse(advert(20, "eth0", "M  ", 251))).isEmpty();
        assertThat(gaps.parse(advert(203, "eth1", "Out", 251))).contains(gap(true, "eth1", 251, 203, 203));
        assertThat(gaps.parse(advert(80, "eth0", "M  ", 251))).contains(gap(false, "eth0", 251, 80, 60));
        assertThat(gaps.longestSentGap()).isEqualTo(Duration.ofMillis(203));
        assertThat(gaps.longestReceivedGap()).isEqualTo(Duration.ofMillis(60));
    }

    @Test
    void time_spent_as_vrrp_backup_does_not_count_as_a_gap_between_adverts() {
        AdvertGaps gaps = new AdvertGaps();

        gaps.parse(advert(0, "eth0", "Out", 251));

        assertThat(gaps.parse(advert(60_000, "eth0", "Out", 251))).isEmpty();
        assertThat(gaps.longestSentGap()).isZero();
    }

    @Test
    void a_machine_wide_stall_is_measured_as_the_overlap_of_the_per_cpu_stalls() {
        SchedulingDelays delays = new SchedulingDelays(2);
        delays.add(0, delay(0, 100));
        delays.add(1, delay(70, 150));
        delays.add(1, delay(400, 900));

        assertThat(delays.longest()).isEqualTo(Duration.ofMillis(500));
        // Both CPUs were stalled from 70 ms to 100 ms.
        assertThat(delays.longestGlobalStall()).isEqualTo(Duration.ofMillis(30));
    }

    @Test
    void a_stall_of_one_cpu_does_not_count_as_a_stall_of_the_whole_machine() {
        SchedulingDelays delays = new SchedulingDelays(2);
        delays.add(1, delay(0, 100));

        assertThat(delays.longestGlobalStall()).isZero();
    }

    private static String advert(int millis, String device, String direction, int sender) {
        Instant time = START.plusMillis(millis);
        return String.format(
                "%d.%06d %s  %s IP 192.0.2.%d > 224.0.0.18: VRRPv3, Advertisement, vrid 51, prio 254, intvl 5cs, length 12",
                time.getEpochSecond(), time.getNano() / 1000, device, direction, sender);
    }

    private static Gap gap(boolean sent, String device, int sender, int endMillis, int lengthMillis) {
        return new Gap(sent, device, "192.0.2." + sender, START.plusMillis(endMillis), Duration.ofMillis(lengthMillis));
    }

    private static Delay delay(int dueMillis, int ranMillis) {
        return new Delay(START.plusMillis(dueMillis), START.plusMillis(ranMillis));
    }
}
