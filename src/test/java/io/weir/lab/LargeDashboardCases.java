package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.LargeAdminFixture;
import io.weir.testing.Browser;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the dashboard with a thousand targets, in the browser of {@link DashboardTest}. */
abstract class LargeDashboardCases {

    private static final int SPEEDUP = 10;
    private static final String TARGET_ROWS = "#target-table tbody tr:not([data-level])";

    private final Browser browser;
    private final LargeAdminFixture largeNode = new LargeAdminFixture();

    LargeDashboardCases(Browser browser) {
        this.browser = browser;
    }

    @AfterEach
    void stop() {
        browser.navigate("about:blank");
        largeNode.close();
    }

    private void openPage() {
        browser.navigate(largeNode.fixture.admin.url() + "/");
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
    }

    @Test
    void searching_and_paging_through_a_thousand_targets_does_not_grow_the_dom() {
        browser.setViewport(1440, 900, false);
        openPage();
        assertThat(browser.text("#problems")).contains("40 targets of p2: unhealthy", "connection refused");
        assertThat(browser.text("#target-table .pager")).contains("1 to 25 of 1,000");
        assertThat(browser.count(TARGET_ROWS)).isEqualTo(25);
        assertThat(browser.run("return document.querySelector('#target-table table').ariaRowCount")
                        .asInt())
                .isEqualTo(1006);
        int elements = browser.count("*");

        browser.click("#target-table .pager button:nth-of-type(2)");
        assertThat(browser.text("#target-table .pager")).contains("26 to 50 of 1,000");
        assertThat(browser.run("return document.querySelector(arguments[0]).ariaRowIndex", TARGET_ROWS)
                        .asInt())
                .isEqualTo(28);
        assertThat(DashboardStatisticsCases.cells(browser, "[data-level]", "Target", "State"))
                .as("the second page repeats the totals of the whole pool")
                .containsExactly("p2|▲ 160 of 200 up");
        assertThat(browser.count("*")).isEqualTo(elements);

        browser.type("#find", "10.1.3.7:");
        assertThat(browser.count(TARGET_ROWS)).isEqualTo(1);
        assertThat(browser.text("#target-table tbody")).contains("10.1.3.7:8080", "HTTP 503");
        browser.run("const find = document.querySelector('#find'); find.value = 'p2';"
                + " find.dispatchEvent(new Event('input'))");
        browser.click("[data-chip=bad]");
        assertThat(browser.count(TARGET_ROWS)).isEqualTo(25);
        assertThat(browser.text("#target-table .pager")).contains("1 to 25 of 40");
        browser.run("[...document.querySelectorAll('.problems button')]"
                + ".find(one => one.innerText.includes('10.1.3.7')).click()");
        assertThat(browser.count(TARGET_ROWS)).isEqualTo(1);
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void the_render_time_for_a_thousand_targets_is_measured_and_printed() {
        browser.setViewport(1440, 900, false);
        openPage();
        browser.run("""
                window.renders = [];
                window.tasks = [];
                new PerformanceObserver(list => list.getEntries().forEach(one => renders.push(one.duration)))
                  .observe({ type: 'measure' });
                new PerformanceObserver(list => list.getEntries().forEach(one => tasks.push(one.duration)))
                  .observe({ type: 'longtask' });
                """);
        browser.await("the page has rendered four times", "window.renders.length >= 4");
        List<Double> renderMillis = sorted(browser.run("return window.renders"));
        JsonNode longTasks = browser.run("return window.tasks");
        JsonNode searches = browser.run("""
                const find = document.querySelector('#find');
                return ['1', '10.1.2', 'refused', 'p5', 'none', ''].map(text => {
                  const start = performance.now();
                  find.value = text;
                  find.dispatchEvent(new Event('input'));
                  document.body.offsetHeight;
                  return performance.now() - start;
                });
                """);
        JsonNode kilobytesPerSecond = browser.run("""
                const sizes = performance.getEntriesByType('resource').filter(one => one.name.includes('/api/'));
                return sizes.reduce((sum, one) => sum + one.transferSize, 0) / 1000 / (performance.now() / 1000);
                """);
        List<Double> searchMillis = sorted(searches);
        System.out.printf(
                "dashboard: 1,000 targets are rendered in %.1f ms (median of %d, longest %.1f), a search with its"
                        + " layout takes %.1f ms (longest %.1f); tasks over 50 ms: %s; %.0f kB a second over the wire%n",
                renderMillis.get(renderMillis.size() / 2),
                renderMillis.size(),
                renderMillis.getLast(),
                searchMillis.get(searchMillis.size() / 2),
                searchMillis.getLast(),
                longTasks,
                kilobytesPerSecond.asDouble());
        assertThat(renderMillis).isNotEmpty();
    }

    private static List<Double> sorted(JsonNode numbers) {
        return numbers.valueStream().map(JsonNode::asDouble).sorted().toList();
    }

    @Test
    @Tag("slow")
    void screenshots_of_the_dashboard_are_saved_once_its_graphs_have_filled() {
        browser.speedUpTimers(SPEEDUP);
        browser.setViewport(1440, 900, false);
        openPage();
        // Wait for the graphs in three steps, each with its own timeout, because a slow machine renders slowly.
        for (int length = 100; length <= 300; length += 100) {
            browser.await(
                    "the graphs grow", "document.querySelector('.tile .line').getAttribute('d').length > " + length);
        }
        browser.saveScreenshot("thousand");
        browser.setViewport(1440, 900, true);
        browser.saveScreenshot("thousand-dark");
        browser.setViewport(360, 780, true);
        browser.saveScreenshot("thousand-phone-dark");
        browser.setViewport(360, 780, false);
        browser.saveScreenshot("thousand-phone");
        assertThat(browser.count(TARGET_ROWS + " .spark")).isEqualTo(25);
    }
}
