// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.admin.Rig;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Checked;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.Browser;
import java.util.Map;
import java.util.Optional;

/** Opens the dashboard of a node with a fake data path. */
final class DashboardPage {

    static final String ENTER = "\uE007";
    static final String TAB = "\uE004";

    private final Browser browser;
    private Rig rig = new Rig();

    DashboardPage(Browser browser) {
        this.browser = browser;
    }

    Rig rig() {
        return rig;
    }

    void openFirstScreen() {
        browser.go(rig.admin.url() + "/");
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
    }

    void open() {
        openFirstScreen();
        browser.run("document.querySelectorAll('details').forEach(one => one.open = true)");
    }

    void restart(Rig other) {
        rig.close();
        rig = other;
    }

    void fails(String target, String error) {
        rig.engine.report(new HealthChanged(Map.of(
                new ProxyTarget("web", Endpoint.parse(target)), Optional.of(new Checked(Status.UNHEALTHY, error)))));
    }

    static String row(String target) {
        return "[...document.querySelectorAll('#target-table tbody tr')].find(row => row.innerText.includes('" + target
                + "'))";
    }
}
