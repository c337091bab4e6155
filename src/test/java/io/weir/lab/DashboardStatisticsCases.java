// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.api.ClusterNode;
import io.weir.config.ConfigFile;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event;
import io.weir.engine.facts.Listing;
import io.weir.model.Endpoint;
import io.weir.testing.Browser;
import io.weir.testing.FakeCluster;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests how the dashboard shows totals, peers and history. {@link DashboardTest} provides the browser. */
abstract class DashboardStatisticsCases {

    /** A configuration that uses the target 10.0.0.1 three times: twice in the proxy "web" and once in "api". */
    private static final String SHARED_TARGET_CONFIG = """
            {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                        :default-target ["10.0.0.1:80" "10.0.0.2:80"]
                        :source-routes [{:source "192.168.0.0/16" :target "10.0.0.1:80"}
                                        {:source "172.16.0.0/12" :target "10.0.0.3:80"}]}
                       {:name "api" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 81}
                        :default-target "10.0.0.1:80"}]}
            """;

    private final Browser browser;
    private final AdminFixture fixture = new AdminFixture(AdminFixture.NO_AUTH, SHARED_TARGET_CONFIG);

    DashboardStatisticsCases(Browser browser) {
        this.browser = browser;
    }

    @AfterEach
    void stop() {
        browser.navigate("about:blank");
        fixture.close();
    }

    /** Returns the texts of the given columns, joined by {@code |}, for each row that the selector finds. */
    static List<String> cells(Browser browser, String rowSelector, String... columns) {
        return browser.run("""
                        const titles = [...document.querySelectorAll('#target-table th')].map(title => title.textContent);
                        return [...document.querySelectorAll('#target-table tbody ' + arguments[0])].map(row =>
                          arguments[1].map(title => row.cells[titles.indexOf(title)].innerText.replace(/\\s+/g, ' ').trim()).join('|'));
                        """, rowSelector, List.of(columns))
                .valueStream()
                .map(JsonNode::asText)
                .toList();
    }

    private void openPage() {
        browser.navigate(fixture.admin.url() + "/");
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
    }

    /**
     * Fakes a target's counters: {@code open} open connections, {@code 10 * open} connections in total,
     * {@code 2000 * open} bytes in and {@code 1000 * open} bytes out.
     */
    private void setCounters(String proxy, String target, int open) {
        Snapshot.ProxyStatus status = fixture.operations.status().proxy(proxy).orElseThrow();
        int index = status.allTargets()
                .filter(candidate -> candidate.endpoint().equals(Optional.of(Endpoint.parse(target))))
                .findFirst()
                .orElseThrow()
                .index();
        fixture.counts.putConnections(status.number(), index, 10L * open, open);
        fixture.counts.put(status.number(), index, open, 20L * open);
    }

    @Test
    void searching_does_not_change_the_totals_of_a_proxy() {
        setCounters("web", "10.0.0.1:80", 1);
        setCounters("web", "10.0.0.2:80", 2);
        setCounters("web", "10.0.0.3:80", 4);
        setCounters("api", "10.0.0.1:80", 8);
        openPage();
        String[] columns = {"Target", "State", "Open", "Total", "Bytes in", "Bytes out"};
        String web = "web|● 3 of 3 up|7|70|14 kB|7,000 B";
        String defaultPool = "default pool|● 2 of 2 up|≤ 3|≤ 30|≤ 6,000 B|≤ 3,000 B";

        assertThat(cells(browser, "[data-level]", columns))
                .containsExactly(
                        web,
                        defaultPool,
                        "clients of 192.168.0.0/16|● 1 of 1 up|≤ 1|≤ 10|≤ 2,000 B|≤ 1,000 B",
                        "clients of 172.16.0.0/12|● 1 of 1 up|4|40|8,000 B|4,000 B",
                        "api|● 1 of 1 up|8|80|16 kB|8,000 B");
        browser.saveScreenshot("pools");

        browser.type("#find", "10.0.0.2");
        assertThat(cells(browser, "tr", columns))
                .containsExactly(web, defaultPool, "10.0.0.2:80|? Not checked|2|20|4,000 B|2,000 B");
    }

    @Test
    void the_dashboard_shows_cluster_and_service_discovery_details() {
        Listing.Member member = new Listing.Member(Endpoint.of("10.0.0.23", 80), 100, 0, Optional.empty());
        fixture.engine.report(new Event.Discovered(Map.of("srv:a.example", new Listing(List.of(member), Set.of()))));
        fixture.operations.replace(
                ConfigFile.parse(SHARED_TARGET_CONFIG.replace("\"10.0.0.2:80\"", "{:srv \"a.example\"}"), "web.edn"));
        fixture.cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.DEAD));
        openPage();

        assertThat(browser.text("#peer-list")).isEqualToIgnoringWhitespace("lb-3 dead lb-2 backup alive, synchronized");
        assertThat(browser.text("#revision-number")).isEqualTo("1");
        assertThat(browser.text("#revision-origin")).endsWith("by root on lb-1");
        assertThat(cells(browser, "tr:has(button:disabled)", "Target"))
                .as("only a discovered target has no weight of its own")
                .containsExactly("10.0.0.23:80 srv:a.example");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    /** This test also checks that a restart of the node clears the graph's history. */
    @Test
    void missing_samples_leave_a_gap_in_the_graph() {
        openPage();
        // The script records all its samples synchronously, so the page's polling cannot add samples in between.
        JsonNode result = browser.run("""
                return Promise.all([import('/dashboard/history.js'), import('/dashboard/series.js')]).then(([history, series]) => {
                  const record = (run, seconds, counter) => history.record(run, 1000 * seconds, [['c', counter]], [['g', 1]]);
                  const rates = () => JSON.stringify(history.seriesOf('c').values);
                  [[0, 0], [2, 20], [4, 60], [60, 900], [62, 902], [64, 5], [66, 11]].forEach(one => record('a', ...one));
                  const svg = series.graph();
                  series.draw(svg, history.seriesOf('g'));
                  const result = { rates: rates(), lines: svg.lastChild.getAttribute('d').match(/M/g).length };
                  record('b', 68, 5000);
                  result.otherRun = rates();
                  const many = Array.from({ length: 400 }, (_, index) => [index, 0]);
                  for (let seconds = 0; seconds < 700; seconds++) history.record('c', 1000 * seconds, many, []);
                  history.seriesOf(399).shownAt = 1;
                  history.save();
                  const stored = JSON.parse(sessionStorage['weir-history-1']).series;
                  return { ...result, stored: [stored.length, stored[0][0], stored[0][1].values.length].join() };
                });
                """);

        assertThat(result.path("rates").asText()).isEqualTo("[null,10,20,null,1,null,3]");
        assertThat(result.path("lines").asInt()).isEqualTo(2);
        assertThat(result.path("otherRun").asText()).isEqualTo("[null]");
        assertThat(result.path("stored").asText())
                .as("the number of stored series, the one that was shown last, and its samples")
                .isEqualTo("300,399,151");
    }
}
