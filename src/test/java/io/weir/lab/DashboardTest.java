package io.weir.lab;

import static io.weir.lab.DashboardPage.ENTER;
import static io.weir.lab.DashboardPage.row;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.FixtureCloser;
import io.weir.api.ClusterNode;
import io.weir.engine.Notice;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Result;
import io.weir.model.AdminApi;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.NodeId;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.policy.HealthTrack.Status;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.testing.Browser;
import io.weir.testing.BrowserTest;
import io.weir.testing.Chromedriver;
import io.weir.testing.FakeCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The dashboard in a browser, against a node with a fake data path. */
@BrowserTest
class DashboardTest {

    private static final String KEY = "the-operators-key";
    private static final String READ_ONLY_KEY = "only-for-reading";

    @AutoClose
    private static final FixtureCloser FIXTURE_CLOSER = new FixtureCloser();

    @AutoClose
    private static Browser browser;

    @TempDir
    private Path directory;

    private final DashboardPage page = new DashboardPage(browser);

    @BeforeAll
    static void openBrowser() {
        browser = Browser.open(Chromedriver.Namespace.CURRENT);
    }

    @BeforeEach
    void resetViewport() {
        browser.setViewport(1280, 900, false);
    }

    @AfterEach
    void stop() {
        browser.navigate("about:blank");
        browser.consoleErrors(); // clear the browser errors, so that the next test does not see them
        FIXTURE_CLOSER.add(page.fixture());
    }

    @Nested
    class Actions extends DashboardActionCases {
        Actions() {
            super(browser, page);
        }
    }

    @Nested
    class Accessibility extends DashboardAccessibilityCases {
        Accessibility() {
            super(browser, page);
        }
    }

    @Nested
    class ThousandTargets extends LargeDashboardCases {
        ThousandTargets() {
            super(browser);
        }
    }

    @Nested
    class Statistics extends DashboardStatisticsCases {
        Statistics() {
            super(browser);
        }
    }

    private AdminApi withKeys() throws Exception {
        Path keyFile = directory.resolve("read-only");
        Files.writeString(keyFile, READ_ONLY_KEY + "\n");
        Files.setPosixFilePermissions(keyFile, PosixFilePermissions.fromString("rw-------"));
        return new AdminApi(
                true,
                AdminFixture.NO_AUTH.bind(),
                0,
                Optional.of(KEY),
                Optional.empty(),
                Optional.of(keyFile),
                Optional.empty(),
                Optional.empty());
    }

    @Test
    void the_dashboard_explains_each_problem_and_each_changed_weight() {
        page.open();
        assertThat(browser.text("#problems"))
                .contains("1 warning, nothing is down", "app.example does not resolve", "timeout");

        page.markUnhealthy("10.0.0.1:8080", "connection refused");

        browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('refused')");
        assertThat(browser.text("#problems"))
                .contains("1 problem, 1 warning", "10.0.0.1:8080 in web: unhealthy", "connection refused");
        assertThat(browser.run("return " + row("10.0.0.1") + ".innerText").asText())
                .contains("Unhealthy", "from 70", ": connection refused");
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("Not checked", "100", "from 30", "took over from unhealthy targets");
        browser.await("the event is listed", "document.querySelector('#event-list').innerText.includes('unhealthy')");
        assertThat(browser.text("#event-list")).contains("target unhealthy", "10.0.0.1:8080 in web");
        assertThat(browser.text("#verdict-table")).contains("no_target", "dropped");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void a_target_is_shown_as_not_checked_until_a_check_has_passed() {
        page.open();
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("Not checked");

        page.fixture()
                .engine
                .report(new HealthChanged(Map.of(
                        new ProxyTarget("web", Endpoint.parse("10.0.0.2:8080")),
                        Optional.of(new Result(Status.HEALTHY, "")))));

        browser.await("the target is checked", "!" + row("10.0.0.2") + ".innerText.includes('not checked')");
    }

    @Test
    void the_dashboard_shows_problems_and_seven_targets_without_scrolling() {
        page.restart(new AdminFixture(AdminFixture.NO_AUTH, """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 443 :protocols [:tcp]}
                            :default-target ["10.0.0.1:8080" "10.0.0.2:8080" "10.0.0.3:8080"]}
                           {:name "db" :listen {:interfaces ["eth0"] :address "192.0.2.81" :port 5432 :protocols [:tcp]}
                            :default-target [{:ip "10.0.1.1" :port 5432 :name "primary"} {:ip "10.0.1.2" :port 5432 :backup true}]}
                           {:name "dns" :listen {:interfaces ["eth0"] :address "192.0.2.53" :port 53}
                            :default-target ["10.0.2.1:53" "10.0.2.2:53"]}]}
                """));
        page.fixture().cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.DEAD));
        page.markUnhealthy("10.0.0.1:8080", "connection refused");
        browser.setViewport(1366, 768, false);
        page.openCollapsed();
        Snapshot snapshot = page.fixture().operations.status();
        int index = snapshot.targets().entrySet().stream()
                .filter(entry -> entry.getValue().toString().equals("10.0.0.2:8080"))
                .findFirst()
                .orElseThrow()
                .getKey();
        page.fixture()
                .counts
                .failures
                .add(new DataPathCounts.Failures(
                        new DataPathCounts.Place(
                                snapshot.proxy("web").orElseThrow().number(), index),
                        Failure.UNANSWERED,
                        12));
        page.fixture().failures.add(Failure.UNANSWERED, 40_000, Instant.now());

        browser.await(
                "the failures are listed as a problem",
                "document.querySelector('#problems').innerText.includes('unanswered')");
        browser.saveScreenshot("first-screen");
        assertThat(browser.text("header"))
                .contains(
                        AdminFixture.json(page.fixture().get("/api/v1/status"))
                                .path("host")
                                .asText(),
                        "master",
                        "A failover");
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("12\u00a0unanswered", "Drain", "Weight");
        assertThat(browser.text("#target-table")).contains("192.0.2.81:5432 tcp", "primary");
        assertThat(browser.count("#target-table tbody tr:not([data-level])")).isEqualTo(7);
        assertThat(browser.run("return document.documentElement.scrollHeight").asInt())
                .isLessThanOrEqualTo(900);
        JsonNode table = browser.run("return document.querySelector('#target-table table').getBoundingClientRect()");
        assertThat(table.path("bottom").asInt()).isBetween(1, 768);
        assertThat(table.path("right").asInt()).isBetween(1, 1366);

        DashboardPage.openPanel(browser, "#failed");
        browser.await(
                "recent failures are listed",
                "document.querySelector('#failed').innerText.includes('198.51.100.7:40000')");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void a_failing_target_counts_as_one_problem_even_if_two_routes_use_it() {
        Group shared =
                page.fixture().operations.status().proxies().getFirst().proxy().defaultGroup();
        page.fixture().operations.sniRoutes("web").add(new SniRoute("api.example.com", shared, false));
        page.markUnhealthy("10.0.0.1:8080", "connection refused");
        page.open();
        browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('refused')");
        assertThat(browser.text("#target-table")).contains("server name api.example.com");
        assertThat(browser.text("#problems")).contains("1 problem", "10.0.0.1:8080 in web: unhealthy");
    }

    @Test
    void the_cluster_panel_lists_each_node_and_its_replicated_connections() {
        page.fixture().cluster.setStatus(FakeCluster.threeNodeStatus(ClusterNode.State.DEAD));
        page.open();
        browser.await("the cluster is shown", "document.querySelectorAll('#node-list li').length === 3");
        assertThat(browser.text("#cluster"))
                .contains(
                        "this node",
                        "40 of its connections replicated here",
                        "dead",
                        "57 of 60 connections replicated to a peer");
        assertThat(browser.text("#problems")).contains("lb-3 is dead", "was at 10.0.0.3:7946");
        assertThat(browser.text("#failover")).isEqualTo("A failover now would lose 3 of 60 connections");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void the_api_key_is_kept_only_in_session_storage() throws Exception {
        // This test also checks that the dashboard hides its action buttons if the API key is read-only.
        page.restart(new AdminFixture(withKeys()));
        browser.navigate(page.fixture().admin.url() + "/");
        browser.await("the sign-in form is shown", "document.querySelector('#sign-in').checkVisibility()");
        assertThat(browser.text("#board")).isEmpty();
        browser.type("#key", "not-the-key" + ENTER);
        browser.await("the key is refused", "document.querySelector('#key-error').innerText.includes('not valid')");

        browser.type("#key", READ_ONLY_KEY + ENTER);
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
        assertThat(browser.text("#rights")).isEqualTo("Read-only");
        assertThat(browser.count("#target-table tbody button")).isZero();
        assertThat(browser.run(
                                "return [sessionStorage['weir-key'], localStorage.length, document.cookie, location.href]")
                        .toString())
                .isEqualTo("[\"" + READ_ONLY_KEY + "\",0,\"\",\""
                        + page.fixture().admin.url() + "/\"]");

        browser.click("#forget");
        browser.await("the sign-in form is shown", "document.querySelector('#sign-in').checkVisibility()");
        assertThat(browser.run("return sessionStorage.getItem('weir-key')").isNull())
                .isTrue();
        browser.type("#key", KEY + ENTER);
        browser.await("the targets are shown", "document.querySelector('#target-table tbody tr:not(.empty)')");
        assertThat(browser.count("#target-table tbody button")).isEqualTo(6);
    }

    @Test
    void an_unreachable_node_is_marked_as_lost_and_shows_no_live_numbers() {
        page.open();
        browser.await("the node is shown as live", "document.querySelector('#pulse').innerText.includes('Live')");
        page.fixture().admin.close();
        browser.await("the node is shown as lost", "document.querySelector('#pulse').innerText.includes('last seen')");
        assertThat(browser.text("#lost")).contains("is not responding");
        assertThat(browser.text("header")).doesNotContain("master");
        assertThat(browser.text("#problems-title")).startsWith("Last known: ");
        assertThat(browser.run(
                                "return [...document.querySelectorAll('.tile .value')].map(one => one.innerText).join('')")
                        .asText())
                .isEqualTo("––––");
        assertThat(browser.count("#target-table tbody button:not(:disabled)")).isZero();
        browser.saveScreenshot("lost");
        browser.consoleErrors(); // clears the browser errors that the failed requests caused
    }

    @Test
    void text_from_the_node_is_never_interpreted_as_html() {
        String hostile = "<img src=x onerror=\"document.title='taken'\"><b>bold</b>";
        page.open();
        page.markUnhealthy("10.0.0.1:8080", hostile);
        browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('onerror')");
        assertThat(browser.text("#target-table")).contains(hostile);
        assertThat(browser.count("main img, main b")).isZero();
        assertThat(browser.run("return document.title").asText()).doesNotContain("taken");
        assertThat(browser.run(
                                "try { document.body.innerHTML = '<i>'; return 'set' } catch (refused) { return refused.name }")
                        .asText())
                .isEqualTo("TypeError");
        assertThat(browser.consoleErrors())
                .as("the blocked assignment is logged")
                .isNotEmpty();
    }

    @Test
    void an_sni_route_is_shown_as_its_own_group_with_tls_hello_counts() {
        page.open();
        assertThat(browser.run("return document.querySelector('#hellos').hidden")
                        .asBoolean())
                .isTrue();

        page.fixture().addSniRoute();
        page.markUnhealthy("10.0.0.9:443", "connection refused");
        browser.await("the failure is shown", "document.querySelector('#problems').innerText.includes('refused')");
        browser.await("the hellos are shown", "!document.querySelector('#hellos').hidden");

        assertThat(browser.text("#problems")).contains("web, server name api.example.com: all targets are failing");
        assertThat(browser.text("#target-table")).contains("server name api.example.com", "clients of 192.168.0.0/16");
        assertThat(browser.text("#hello-table")).contains("routed", "41", "The server name matches no route.");
        browser.saveScreenshot("sni-routes");
        assertThat(browser.consoleErrors()).isEmpty();
    }

    @Test
    void the_dashboard_lists_a_cluster_event_with_its_node_name_and_description() {
        page.open();
        page.fixture()
                .engine
                .publish(new Notice.MemberNotice(new NodeId("lb-2"), Notice.MemberChange.JOIN, "at 10.0.0.2:7946"));

        browser.await("the event is listed", "document.querySelector('#event-list li')");
        assertThat(browser.text("#event-list")).contains("node alive", "lb-2, at 10.0.0.2:7946");
    }

    @Test
    void many_sni_route_events_do_not_push_other_events_out_of_the_event_list() {
        page.open();
        page.markUnhealthy("10.0.0.1:8080", "connection refused");
        browser.await("the failure is listed", "document.querySelector('#event-list li')");
        page.fixture().setSniRoutes(101);

        browser.await(
                "the last route is listed", "document.querySelector('#event-list').innerText.includes('n100.example')");
        assertThat(browser.text("#event-list"))
                .contains("target unhealthy", "n81.example")
                .doesNotContain("n80.example");
    }
}
