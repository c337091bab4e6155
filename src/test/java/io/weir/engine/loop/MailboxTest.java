// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class MailboxTest {

    @Test
    void queued_health_events_are_merged_and_keep_the_latest_result_of_each_target() {
        Mailbox mailbox = new Mailbox();
        for (int count = 1; count <= 40; count++) {
            Map<ProxyTarget, Optional<Result>> latest = new HashMap<>();
            for (int i = 0; i < count; i++) {
                ProxyTarget target = new ProxyTarget("web", Endpoint.of("10.0.0.1", 1 + i % 11));
                latest.put(target, Optional.of(new Result(Status.UNHEALTHY, "failure " + i)));
                mailbox.put(new HealthChanged(Map.of(target, latest.get(target))));
            }

            assertThat(mailbox.takeFacts()).containsExactly(new HealthChanged(latest));
        }
    }
}
