// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.loop;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.facts.Event;
import io.weir.model.Desired;
import io.weir.model.Mode;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests how much of the flow table direct server return (DSR) may use. */
class DirectReturnTableShareTest {

    private final EngineFixture fixture = new EngineFixture();

    @Test
    void dsr_flows_are_limited_to_part_of_the_flow_table_unless_all_proxies_use_dsr() {
        fixture.setLinks("eth0=2");
        Proxy dsrProxy = ProxyText.proxy("web: eth0 10.9.0.1 80 -> 10.0.0.1:80").with(ProxyOption.MODE, Mode.DSR);
        Proxy natProxy = ProxyText.proxy("mail: eth0 10.9.0.1 25 -> 10.0.0.2:25");

        assertThat(getsWholeTable(dsrProxy)).isTrue();
        assertThat(getsWholeTable(dsrProxy, natProxy)).isFalse();
        assertThat(getsWholeTable(dsrProxy)).isTrue();
        assertThat(getsWholeTable()).isFalse();
    }

    private boolean getsWholeTable(Proxy... proxies) {
        fixture.submit(new Event.Apply(new Desired(List.of(proxies), Settings.DEFAULT)));
        return fixture.dataplane.parameters.onlyDsr();
    }
}
