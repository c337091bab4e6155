package io.weir.policy;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.policy.VipRole.Told;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class VipRoleTest {

    @ParameterizedTest
    @CsvSource({
        "MASTER, MASTER, master, stays",
        "MASTER, BACKUP, backup, was master",
        "MASTER, FAULT,  fault,  was master",
        "MASTER, STOP,   stopped, was master",
        "BACKUP, MASTER, master, was backup",
        "BACKUP, BACKUP, backup, stays",
        "BACKUP, FAULT,  fault,  was backup",
        "BACKUP, STOP,   stopped, was backup",
        "FAULT,  MASTER, master, was fault",
        "FAULT,  BACKUP, backup, was fault",
        "FAULT,  FAULT,  fault,  stays",
        "FAULT,  STOP,   stopped, was fault",
        "STOP,   MASTER, master, was stopped",
        "STOP,   BACKUP, backup, was stopped",
        "STOP,   FAULT,  fault,  was stopped",
        "STOP,   STOP,   stopped, stays",
    })
    void a_nodes_vrrp_role_follows_the_state_that_keepalived_reports(
            Told initial, Told reported, String label, String reason) {
        Transition<VipRole> transition = VipRole.first(initial, 10).on(reported, 20);
        assertThat(transition.state().word()).isEqualTo(label);
        assertThat(transition.isChange()).isEqualTo(!reason.equals("stays"));
        assertThat(transition.why()).isEqualTo(reason.equals("stays") ? "" : reason);
        assertThat(transition.state().since()).isEqualTo(transition.isChange() ? 20 : 10);
    }
}
