package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.cli.commands.Privileges.Capability;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PrivilegesTest {

    private static final String ALL = "000001ffffffffff";
    private static final String NONE = "0000000000000000";
    /** The capabilities that a container usually has. */
    private static final String CONTAINER = "00000000a80425fb";

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "1000 | 0000000000000000 | 000001ffffffffff | CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing: run it with sudo",
                "1000 | 0000004000001000 | 000001ffffffffff | CAP_BPF missing: run it with sudo",
                "999  | 0000008000001000 | 000001ffffffffff | CAP_PERFMON missing: run it with sudo",
                "0    | 00000000a80425fb | 00000000a80425fb | CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, even for root",
                "0    | 00000000a80435fb | 00000000a80435fb | CAP_BPF and CAP_PERFMON missing, even for root",
                "1000 | 0000000000000000 | 00000000a80435fb | CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, even for root",
                "0    | 0000000000000000 | 000001ffffffffff | CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON missing, which this root process has dropped"
            })
    void the_error_lists_the_missing_capabilities_and_suggests_sudo_only_if_it_would_help(
            String uid, String effective, String bounding, String message) {
        assertThat(Privileges.missing(procStatus(uid, effective, bounding)))
                .hasValueSatisfying(problem -> assertThat(problem).startsWith(message));
    }

    @Test
    void sufficient_capabilities_are_accepted() {
        assertThat(Privileges.missing(procStatus("0", ALL, ALL))).isEmpty();
        assertThat(Privileges.missing(procStatus("999", "000000c000001000", ALL)))
                .isEmpty();
        assertThat(Privileges.missing(procStatus("0", "0000000000201000", ALL)))
                .as("CAP_SYS_ADMIN includes CAP_BPF and CAP_PERFMON")
                .isEmpty();
    }

    @Test
    void a_command_can_require_additional_capabilities() {
        List<String> status = procStatus("999", "000000c000001000", ALL);
        assertThat(Privileges.missing(status, Capability.CAP_SYS_ADMIN))
                .hasValue("CAP_SYS_ADMIN missing: run it with sudo, or grant it in the systemd unit"
                        + " (AmbientCapabilities=)");
        assertThat(Privileges.missing(procStatus("0", CONTAINER, CONTAINER), Capability.CAP_SYS_ADMIN))
                .hasValueSatisfying(problem -> assertThat(problem)
                        .startsWith(
                                "CAP_NET_ADMIN and CAP_BPF and CAP_PERFMON and CAP_SYS_ADMIN missing, even for root"));
        assertThat(Privileges.missing(procStatus("0", NONE, ALL))).isPresent();
    }

    private static List<String> procStatus(String uid, String effective, String bounding) {
        return List.of(
                "Name:\tjava",
                "Uid:\t" + uid + "\t" + uid + "\t" + uid + "\t" + uid,
                "CapEff:\t" + effective,
                "CapBnd:\t" + bounding);
    }
}
