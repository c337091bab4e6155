// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.engine.facts.State;
import io.weir.model.Endpoint;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class LostOverridesTest {

    private static final String WEB = "web: eth0 80 tcp -> 10.0.0.1:80*40 10.0.0.2:80*40 10.0.0.3:80*20";
    private static final String API = "api: eth0 81 tcp -> 10.0.0.1:80";

    private final EngineFixture fixture = new EngineFixture();

    @BeforeEach
    void drainOneTargetAndForceAnother() {
        fixture.setLinks("eth0=2");
        fixture.apply(WEB, API);
        fixture.submit(new Event.StartDrain(Optional.of("web"), Endpoint.parse("10.0.0.1:80"), Optional.empty()))
                .join();
        fixture.submit(new Event.ForceHealth("web", Endpoint.parse("10.0.0.2:80"), Optional.of(false)))
                .join();
    }

    @Test
    void renaming_a_proxy_warns_about_each_drained_or_forced_target() {
        assertThat(warningsAfterApplying(WEB.replace("web", "shop"), API))
                .satisfiesExactly(
                        warning -> assertThat(warning).containsSubsequence("10.0.0.1:80", "'web'", "'shop'"),
                        warning -> assertThat(warning).containsSubsequence("10.0.0.2:80", "'web'", "'shop'"));
    }

    @Test
    void removing_a_proxy_gives_no_warning() {
        assertThat(warningsAfterApplying(API)).isEmpty();
    }

    @Test
    void adding_a_proxy_with_a_drained_target_gives_no_warning() {
        assertThat(warningsAfterApplying(WEB, API, "shop: eth0 82 tcp -> 10.0.0.1:80"))
                .isEmpty();
    }

    private List<String> warningsAfterApplying(String... proxies) {
        State before = fixture.engine.state();
        fixture.apply(proxies);
        return LostOverrides.warnings(before, fixture.engine.state());
    }
}
