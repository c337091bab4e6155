package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import io.weir.testing.Run;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;

/**
 * Tests real NIC drivers instead of veth, in a virtual machine with Debian's kernel. To test more combinations, run
 * {@code cards.sh} manually.
 */
@LabTest
@Tag("alone")
@Tag("slow")
class NicDriversTest {

    private static final String COMMAND = "src/test/kernels/cards.sh --short --mode auto"
            + " --arrangement clients-vlan --arrangement generic-native";

    @Test
    @EnabledIfSystemProperty(named = "os.arch", matches = "amd64", disabledReason = "the guest runs x86-64 programs")
    void traffic_forwarded_between_different_NIC_drivers_arrives_intact() {
        String table = Run.command(("bash " + COMMAND).split(" "));
        assertThat(table).contains("4 rows right, 0 refused with a reason, 0 WRONG");
        Measurements.report("real NIC drivers: %s", table);
    }
}
