package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.model.Endpoint;
import io.weir.testing.Browser;
import io.weir.testing.Chromedriver;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.Test;

/** Tests the dashboard of a node under real traffic. The browser runs on the node's host. */
abstract class DashboardCases {

    private static final String URL = "http://127.0.0.1:8081/";
    private static final String HEALTH_SETTINGS =
            ":recovery-step-sec 1 :drain-check-interval-ms 100 :health-check-enabled true"
                    + " :health-check-defaults {:interval-ms 1000 :timeout-ms 500 :unhealthy-threshold 1 :healthy-threshold 1}";

    private final ControlSite shared;

    DashboardCases(ControlSite shared) {
        this.shared = shared;
    }

    private record BrowserHost(Host host) implements Chromedriver.Namespace {
        @Override
        public List<String> command(List<String> program) {
            return host.commandLine(program);
        }

        @Override
        public <T> T in(Callable<T> work) {
            return host.in(work);
        }
    }

    @Test
    void the_dashboard_shows_live_traffic_and_server_states() throws IOException {
        ControlSite control = shared.withNewService(2, "", HEALTH_SETTINGS);
        try (Browser browser = Browser.open(new BrowserHost(control.site().balancer()))) {
            browser.setViewport(1366, 768, false);
            assertTotalsOfKnownTraffic(control, browser);
            assertLiveUpdates(control, browser);
        }
    }

    private static void assertTotalsOfKnownTraffic(ControlSite control, Browser browser) throws IOException {
        Await.until(
                "both servers have passed a check",
                () -> control.api().weights().equals(List.of(50, 50)));
        for (int i = 0; i < 5; i++) {
            try (EchoClient connection = control.open()) {
                connection.request("x".repeat(20_000));
            }
        }
        JsonNode proxy = control.api().get("traffic").path("proxies").path(0);
        assertThat(proxy.path("opened").asLong()).isEqualTo(5);
        // The clients sent 5 x 20,000 bytes, and the servers echoed them. The counters also include packet headers.
        assertThat(proxy.path("volume").path("bytes-to-target").asLong()).isBetween(100_000L, 199_000L);
        assertThat(proxy.path("volume").path("bytes-to-client").asLong()).isBetween(100_000L, 199_000L);

        browser.navigate(URL);
        browser.await("the totals are shown", "document.querySelector('#target-table [data-level]')");
        assertThat(DashboardStatisticsCases.cells(browser, "[data-level]", "Target", "Total", "Bytes in", "Bytes out"))
                .singleElement(STRING)
                .matches("web\\|5\\|1\\d\\d kB\\|1\\d\\d kB");
    }

    private static void assertGraphSurvivesReload(Browser browser) {
        String sampleTimesScript = "return import('/dashboard/history.js').then(history => history.sampleTimes())";
        JsonNode before = browser.run(sampleTimesScript);
        browser.run("window.isOldPage = true; location.reload()");
        browser.await("the page is reloaded", "!window.isOldPage && document.querySelector('.tile .line')");
        assertThat(before).hasSizeGreaterThan(1);
        assertThat(browser.run(sampleTimesScript)).containsAll(before);
        assertThat(browser.run("return document.querySelector('.tile .line').getAttribute('d')")
                        .asText())
                .startsWith("M");
    }

    private static void assertDowntimeOfSecondServerOnly(ControlSite control, Browser browser) {
        JsonNode targets = control.api().get("health/web").path("targets");
        assertThat(targets.path(0).path("down").asBoolean()).isFalse();
        assertThat(targets.path(1).path("downtime-ms").asLong())
                .isPositive()
                .isGreaterThanOrEqualTo(targets.path(1).path("last-change-ms").asLong());
        assertThat(targets.path(1).path("check-duration-ms").asDouble()).isPositive();
        assertThat(DashboardStatisticsCases.cells(
                        browser, "tr[data-tone=bad]:not([data-level])", "Target", "Check", "Downtime"))
                .singleElement(STRING)
                .matches(control.target(2) + "\\|<?[\\d.,]+ ms\\|\\d+ (s|min) down for \\d+ (s|min)");
    }

    private static void assertLiveUpdates(ControlSite control, Browser browser) throws IOException {
        try (BackgroundTraffic _ = new BackgroundTraffic(control)) {
            browser.await(
                    "connections come in", "/[1-9].* \\/s/.test(document.querySelector('.tile .value')?.innerText)");

            assertGraphSurvivesReload(browser);

            Endpoint drained = drainBusyTarget(control, browser);
            browser.await("the drain is complete", "document.querySelector('#drains').innerText.includes('drained')");
            browser.click("#drain-list button");
            browser.click("#confirm-yes");
            browser.await("no drain is left", "!document.querySelector('#drains').checkVisibility()");

            control.server(2).close();
            browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('refused')");
            browser.await(
                    "the target is unhealthy",
                    "document.querySelector('#target-table').innerText.includes('Unhealthy')");
            DashboardPage.openPanel(browser, "#events");
            DashboardPage.openPanel(browser, "#path");
            assertThat(browser.text("#target-table")).contains(": connection refused", "took over from unhealthy");
            browser.await(
                    "the event is listed",
                    "document.querySelector('#event-list').innerText.includes(arguments[0])",
                    "target unhealthy " + control.target(2));
            assertThat(browser.text("#event-list"))
                    .contains(
                            "drain started " + drained,
                            "drain completed " + drained,
                            "target unhealthy " + control.target(2));
            assertThat(browser.text("#path-facts")).contains("front", "Flow table");
            assertDowntimeOfSecondServerOnly(control, browser);
            browser.saveScreenshot("lab");
            assertThat(browser.consoleErrors()).isEmpty();
            Measurements.report(
                    "the page of a node under traffic: %s",
                    browser.text("#tiles").replace('\n', ' '));
        }
    }

    private static Endpoint drainBusyTarget(ControlSite control, Browser browser) throws IOException {
        try (EchoClient connection = control.open()) {
            Endpoint target = control.target(connection.request().equals("web1") ? 1 : 2);
            DashboardPage.clickWhenEnabled(browser, DashboardPage.row(target.toString()), "button:first-child");
            browser.click("#confirm-yes");
            browser.await(
                    "the drain waits for one connection",
                    "document.querySelector('#drains').innerText.startsWith('Drains')"
                            + " && document.querySelector('#drain-list').innerText.includes('1 connection left')");
            browser.saveScreenshot("lab-drain");
            assertThat(connection.request()).startsWith("web");
            return target;
        }
    }

    /** Clients that keep opening connections until this object is closed. */
    private static final class BackgroundTraffic implements AutoCloseable {

        private static final long PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

        private final Thread clients;
        private volatile boolean stopped;

        BackgroundTraffic(ControlSite control) {
            clients = Thread.ofPlatform().start(() -> {
                while (!stopped) {
                    // Ignore the request's result. The test checks only the dashboard, and connections may fail on a
                    // busy machine.
                    control.request();
                    LockSupport.parkNanos(PAUSE_NANOS);
                }
            });
        }

        @Override
        public void close() {
            stopped = true;
            try {
                clients.join();
            } catch (InterruptedException interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }
}
