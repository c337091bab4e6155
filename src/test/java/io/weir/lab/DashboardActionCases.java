// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static io.weir.lab.DashboardPage.ENTER;
import static io.weir.lab.DashboardPage.TAB;
import static io.weir.lab.DashboardPage.row;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.admin.AdminFixture;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.testing.Browser;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests the dashboard buttons that drain targets and change weights. Runs as part of {@link DashboardTest}. */
abstract class DashboardActionCases {

    private final Browser browser;
    private final DashboardPage page;

    DashboardActionCases(Browser browser, DashboardPage page) {
        this.browser = browser;
        this.page = page;
    }

    @Test
    void changing_a_targets_weight_in_one_group_does_not_affect_other_groups() {
        Group shared =
                page.fixture().operations.status().proxies().getFirst().proxy().defaultGroup();
        page.fixture().operations.sniRoutes("web").add(new SniRoute("api.example.com", shared, false));
        page.open();

        setWeight(row("10.0.0.2"), "5");
        setWeight(row("server name") + ".nextSibling", "6");
        setWeight(row("10.0.0.3"), "7");

        Proxy web = page.fixture().operations.status().proxies().getFirst().proxy();
        assertThat(web.defaultGroup().targets()).extracting("weight").containsExactly(70, 5);
        assertThat(web.sniRoutes().getFirst().group().targets())
                .extracting("weight")
                .containsExactly(6, 30);
        assertThat(web.sourceRoutes().getFirst().group().targets())
                .extracting("weight")
                .containsExactly(7);
    }

    @Test
    void saving_a_weight_does_not_overwrite_a_concurrent_change_to_another_target() {
        page.open();
        openWeightDialog(row("10.0.0.2"));
        page.fixture().put("/api/v1/proxies/web/weights/10.0.0.1:8080?weight=9", "");

        submitWeight("5");

        assertThat(page.fixture()
                        .operations
                        .status()
                        .proxies()
                        .getFirst()
                        .proxy()
                        .defaultGroup()
                        .targets())
                .extracting("weight")
                .containsExactly(9, 5);
    }

    @Test
    void a_failed_change_is_shown_even_if_the_user_presses_escape_during_the_request() {
        page.open();
        openWeightDialog(row("10.0.0.2"));
        browser.run("""
                const realFetch = window.fetch;
                window.fetch = (url, options) => options?.method === 'PUT'
                    ? new Promise((_, reject) => window.failRequest = reject) : realFetch(url, options);
                document.querySelector('#confirm').addEventListener('close', () => window.wasClosed = true);
                """);
        browser.type("#confirm-weight", "5" + ENTER);
        browser.await("the request is pending", "!!window.failRequest");

        browser.press(DashboardPage.ESCAPE);
        browser.await("the browser has handled the key", "window.wasClosed");
        browser.run("window.failRequest(new TypeError('connection lost'))");

        browser.await("the error is visible", "document.querySelector('#confirm[open] #confirm-error:not(:empty)')");
        assertThat(browser.text("#confirm")).contains("10.0.0.2", "Check whether the change was applied");
        browser.click("#confirm-no");
        browser.await("the dialog is closed", "!document.querySelector('#confirm').open");
    }

    private void setWeight(String row, String weight) {
        openWeightDialog(row);
        submitWeight(weight);
    }

    private void openWeightDialog(String row) {
        DashboardPage.clickWhenEnabled(browser, row, "button:last-child");
        browser.run("document.querySelector('#confirm-weight').value = ''");
    }

    private void focusDrainButton(String row) {
        browser.await(
                "the button has the focus",
                "(button => (button.focus(), button === document.activeElement))(" + row + ".querySelector('button'))");
    }

    private void submitWeight(String weight) {
        browser.type("#confirm-weight", weight + ENTER);
        browser.await("the dialog is closed", "!document.querySelector('#confirm').open");
    }

    @Test
    void a_target_can_be_drained_and_undrained_with_the_keyboard() {
        page.open();
        focusDrainButton(row("10.0.0.3"));
        browser.press(ENTER);
        browser.await("the dialog is open", "document.querySelector('#confirm').open");
        assertThat(browser.text("#confirm"))
                .contains("Drain 10.0.0.3:8080 in web?", "No other target of web for clients of 192.168.0.0/16");
        assertThat(browser.run("return document.activeElement.id").asText()).isEqualTo("confirm-no");
        assertThat(page.fixture().operations.status().conditions().drains()).isEmpty();

        browser.press(TAB + ENTER);
        browser.await("the target is drained", row("10.0.0.3") + ".innerText.includes('Drained')");
        assertThat(page.fixture().operations.status().conditions().drains()).hasSize(1);
        browser.await("the drain is listed", "document.querySelector('#drain-list li')");
        assertThat(browser.text("#drains")).contains("10.0.0.3:8080 in web", "0 connections left");

        focusDrainButton(row("10.0.0.3"));
        browser.press(ENTER + TAB + ENTER);
        browser.await("the target is undrained", row("10.0.0.3") + ".innerText.includes('Not checked')");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void a_target_shared_by_two_proxies_can_be_drained_in_both_at_once() {
        page.restart(new AdminFixture(AdminFixture.NO_AUTH, """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}
                           {:name "api" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 81}
                            :default-target {:ip "10.0.0.1" :port 8080}}]}
                """));
        page.open();
        browser.await("the buttons are enabled", "document.querySelector('#target-table tbody button:enabled')");
        browser.click("#target-table tbody button");
        assertThat(browser.text("#confirm")).contains("Drain 10.0.0.1:8080 in web?", "also in api");
        browser.click("#confirm-everywhere");
        browser.click("#confirm-yes");
        browser.await("both are drained", "document.querySelectorAll('#drain-list li').length === 2");
        assertThat(page.fixture().operations.status().conditions().drains()).hasSize(2);
        browser.await(
                "the proxy without an available target is listed as a problem",
                "document.querySelector('#problems').checkVisibility()"
                        + " && document.querySelector('#problems').innerText.includes(arguments[0])",
                "web: no target takes new connections");

        focusDrainButton("document.querySelector('#drain-list')");
        // Delay the DELETE response, so that a refresh removes the Undrain button while the dialog is still open.
        browser.run("""
                const send = window.fetch;
                const released = new Promise((resolve) => { window.releaseResponse = resolve; });
                window.fetch = async (url, options) => {
                  const response = await send(url, options);
                  if (options.method !== 'DELETE') return response;
                  const body = await response.text();
                  await released;
                  return new Response(body, response);
                };
                """);
        browser.press(ENTER + TAB + ENTER);
        browser.await("one drain is cancelled", "document.querySelectorAll('#drain-list li').length === 1");
        browser.run("window.releaseResponse()");
        browser.await("the targets panel has the focus", "document.activeElement.id === 'targets'");
        assertThat(List.of("web", "api"))
                .filteredOn(proxy -> page.fixture()
                        .operations
                        .status()
                        .conditions()
                        .isDrained(new ProxyTarget(proxy, Endpoint.parse("10.0.0.1:8080"))))
                .hasSize(1);

        focusDrainButton("document.querySelector('#drain-list')");
        browser.press(ENTER + TAB + ENTER);
        browser.await("both drains are cancelled", "!document.querySelector('#drain-list li')");
        browser.await("the targets panel has the focus again", "document.activeElement.id === 'targets'");
    }
}
