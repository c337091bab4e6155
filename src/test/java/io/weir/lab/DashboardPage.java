// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.admin.AdminFixture;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack.Status;
import io.weir.testing.Browser;
import java.util.Map;
import java.util.Optional;

/** Controls a node's dashboard in a browser. The node uses a fake data path. */
final class DashboardPage {

    static final String ENTER = "\uE007";
    static final String ESCAPE = "\uE00C";
    static final String TAB = "\uE004";

    private final Browser browser;
    private AdminFixture fixture = new AdminFixture();

    DashboardPage(Browser browser) {
        this.browser = browser;
    }

    AdminFixture fixture() {
        return fixture;
    }

    void openCollapsed() {
        browser.navigate(fixture.admin.url() + "/");
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
    }

    void open() {
        openCollapsed();
        browser.run("document.querySelectorAll('details').forEach(one => one.open = true)");
    }

    void restart(AdminFixture replacement) {
        fixture.close();
        fixture = replacement;
    }

    void markUnhealthy(String target, String error) {
        fixture.engine.report(new HealthChanged(Map.of(
                new ProxyTarget("web", Endpoint.parse(target)), Optional.of(new Result(Status.UNHEALTHY, error)))));
    }

    static String row(String target) {
        return "[...document.querySelectorAll('#target-table tbody tr')].find(row => row.innerText.includes('" + target
                + "'))";
    }

    /** Uses the keyboard, because a mouse click misses if an update of the page moves the panel at the same moment. */
    static void openPanel(Browser browser, String panel) {
        browser.type(panel + " summary", ENTER);
    }

    /** Clicks a button in a target's row. Waits first, because the page disables its buttons while its data is stale. */
    static void clickWhenEnabled(Browser browser, String row, String selector) {
        browser.await(
                "the button is enabled",
                "(button => (button?.click(), button))(" + row + ".querySelector(arguments[0]))",
                selector + ":enabled");
    }
}
