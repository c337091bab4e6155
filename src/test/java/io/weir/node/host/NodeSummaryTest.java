package io.weir.node.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.metrics.Snapshots;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.Purpose;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class NodeSummaryTest {

    private static final Snapshot SERVING = new Snapshots()
            .proxy(1, "web", 0, Endpoint.parse("10.0.0.1:80"), Endpoint.parse("10.0.0.2:80"))
            .build();

    private static Snapshot unattached(String reason) {
        return new Snapshot(
                SERVING.generation(),
                SERVING.synchronised(),
                SERVING.settings(),
                SERVING.proxies(),
                List.of(new HookStatus("eth0", Set.of(Purpose.LISTEN), 2, Optional.empty(), reason)),
                SERVING.targets(),
                SERVING.proxyNames(),
                SERVING.conditions(),
                SERVING.lastError(),
                SERVING.errors(),
                SERVING.refusals());
    }

    @Test
    void the_summary_counts_proxies_and_targets() {
        assertThat(SystemdNotifier.summary(Snapshot.NONE)).isEqualTo("no proxy, so nothing is forwarded");
        assertThat(SystemdNotifier.summary(SERVING)).isEqualTo("1 proxy, 2 targets");
    }

    /**
     * The status text must be a single line, because systemd parses each line of an sd_notify message as a separate
     * KEY=VALUE pair.
     */
    @Test
    void the_systemd_status_shows_only_the_first_line_of_a_kernel_error() {
        assertThat(SystemdNotifier.summary(unattached("loading weir_tc failed: EACCES\n  R1 is no pointer")))
                .isEqualTo("1 proxy, 2 targets; the data path is not attached to eth0: loading weir_tc failed: EACCES");
    }
}
