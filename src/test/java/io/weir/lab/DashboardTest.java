package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.Rig;
import io.weir.admin.StoppingRigs;
import io.weir.api.ClusterNode;
import io.weir.engine.Notice;
import io.weir.engine.Snapshot;
import io.weir.engine.facts.Event.CircuitAction;
import io.weir.engine.facts.Event.ForceCircuit;
import io.weir.engine.facts.Event.HealthChanged;
import io.weir.engine.facts.Event.HealthChanged.Checked;
import io.weir.engine.facts.Event.StartDrain;
import io.weir.model.AdminApi;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.NodeId;
import io.weir.model.Proxy;
import io.weir.model.ProxyTarget;
import io.weir.model.SniRoute;
import io.weir.policy.HealthTrack.Status;
import io.weir.stats.DataPathCounts;
import io.weir.stats.Failure;
import io.weir.testing.Browser;
import io.weir.testing.BrowserTest;
import io.weir.testing.CannedCluster;
import io.weir.testing.Chromedriver;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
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
    private static final String READ_ONLY = "only-for-reading";
    private static final String ENTER = "\uE007";
    private static final String TAB = "\uE004";

    @AutoClose
    private static final StoppingRigs STOPPING = new StoppingRigs();

    @AutoClose
    private static Browser browser;

    @TempDir
    private Path directory;

    private Rig rig = new Rig();

    @BeforeAll
    static void open() {
        browser = Browser.open(Chromedriver.Place.HERE);
    }

    @BeforeEach
    void begin() {
        browser.look(1280, 900, false);
    }

    @AfterEach
    void stop() {
        browser.go("about:blank");
        browser.complaints(); // clear the browser errors, so that the next test does not see them
        STOPPING.add(rig);
    }

    @Nested
    class Crowded extends CrowdedDashboardCases {
        Crowded() {
            super(browser);
        }
    }

    @Nested
    class Statistics extends DashboardStatisticsCases {
        Statistics() {
            super(browser);
        }
    }

    private void openFirstScreen() {
        browser.go(rig.admin.url() + "/");
        browser.await("the targets are there", "document.querySelector('#target-table tbody tr:not(.empty)')");
    }

    private void openPage() {
        openFirstScreen();
        browser.run("document.querySelectorAll('details').forEach(one => one.open = true)");
    }

    private AdminApi withKeys() throws Exception {
        Path readOnly = directory.resolve("read-only");
        Files.writeString(readOnly, READ_ONLY + "\n");
        Files.setPosixFilePermissions(readOnly, PosixFilePermissions.fromString("rw-------"));
        return new AdminApi(
                true,
                Rig.OPEN.bind(),
                0,
                Optional.of(KEY),
                Optional.empty(),
                Optional.of(readOnly),
                Optional.empty(),
                Optional.empty());
    }

    private void restart(Rig other) {
        rig.close();
        rig = other;
    }

    private void fails(String target, String error) {
        rig.engine.tell(new HealthChanged(Map.of(
                new ProxyTarget("web", Endpoint.parse(target)), Optional.of(new Checked(Status.UNHEALTHY, error)))));
    }

    private static String row(String target) {
        return "[...document.querySelectorAll('#target-table tbody tr')].find(row => row.innerText.includes('" + target
                + "'))";
    }

    @Test
    void problems_and_weights_are_shown_with_their_reasons() {
        openPage();
        assertThat(browser.text("#problems"))
                .contains("1 warning, nothing is down", "app.example does not resolve", "timeout");

        fails("10.0.0.1:8080", "connection refused");

        browser.await("the failure is told", "document.querySelector('#problems').innerText.includes('refused')");
        assertThat(browser.text("#problems"))
                .contains("1 problem, 1 warning", "10.0.0.1:8080 in web: unhealthy", "connection refused");
        assertThat(browser.run("return " + row("10.0.0.1") + ".innerText").asText())
                .contains("Unhealthy", "from 70", ": connection refused");
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("Not checked", "100", "from 30", "took over from unhealthy targets");
        assertThat(browser.text("#event-list")).contains("target unhealthy", "10.0.0.1:8080 in web");
        assertThat(browser.text("#verdict-table")).contains("no_target", "dropped");
        assertThat(browser.complaints()).isEmpty();
    }

    @Test
    void a_target_is_shown_as_not_checked_until_a_check_has_passed() {
        openPage();
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("Not checked");

        rig.engine.tell(new HealthChanged(Map.of(
                new ProxyTarget("web", Endpoint.parse("10.0.0.2:8080")),
                Optional.of(new Checked(Status.HEALTHY, "")))));

        browser.await("the target is checked", "!" + row("10.0.0.2") + ".innerText.includes('not checked')");
    }

    @Test
    void the_first_screen_shows_problems_and_seven_targets_without_scrolling() {
        restart(new Rig(Rig.OPEN, """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 443 :protocols [:tcp]}
                            :default-target ["10.0.0.1:8080" "10.0.0.2:8080" "10.0.0.3:8080"]}
                           {:name "db" :listen {:interfaces ["eth0"] :address "192.0.2.81" :port 5432 :protocols [:tcp]}
                            :default-target [{:ip "10.0.1.1" :port 5432 :name "primary"} {:ip "10.0.1.2" :port 5432 :backup true}]}
                           {:name "dns" :listen {:interfaces ["eth0"] :address "192.0.2.53" :port 53}
                            :default-target ["10.0.2.1:53" "10.0.2.2:53"]}]}
                """));
        rig.cluster.become(CannedCluster.of(ClusterNode.State.DEAD));
        fails("10.0.0.1:8080", "connection refused");
        browser.look(1366, 768, false);
        openFirstScreen();
        Snapshot now = rig.operations.status();
        int index = now.targets().entrySet().stream()
                .filter(one -> one.getValue().toString().equals("10.0.0.2:8080"))
                .findFirst()
                .orElseThrow()
                .getKey();
        rig.counted.failures.add(new DataPathCounts.Failures(
                new DataPathCounts.Place(now.proxy("web").orElseThrow().number(), index), Failure.UNANSWERED, 12));
        rig.failures.add(Failure.UNANSWERED, 40_000, Instant.now());

        browser.await(
                "the failures are a problem", "document.querySelector('#problems').innerText.includes('unanswered')");
        browser.keep("first-screen");
        assertThat(browser.text("header"))
                .contains(Rig.json(rig.get("/api/v1/status")).path("host").asText(), "master", "A failover");
        assertThat(browser.run("return " + row("10.0.0.2") + ".innerText").asText())
                .contains("12\u00a0unanswered", "Drain", "Weight");
        assertThat(browser.text("#target-table")).contains("192.0.2.81:5432 tcp", "primary");
        assertThat(browser.number("#target-table tbody tr:not([data-level])")).isEqualTo(7);
        assertThat(browser.run("return document.documentElement.scrollHeight").asInt())
                .isLessThanOrEqualTo(900);
        JsonNode table = browser.run("return document.querySelector('#target-table table').getBoundingClientRect()");
        assertThat(table.path("bottom").asInt()).isBetween(1, 768);
        assertThat(table.path("right").asInt()).isBetween(1, 1366);

        browser.click("#failed summary");
        browser.await(
                "the latest are listed", "document.querySelector('#failed').innerText.includes('198.51.100.7:40000')");
        assertThat(browser.complaints()).isEmpty();
    }

    @Test
    void changing_a_targets_weight_in_one_group_does_not_affect_other_groups() {
        Group shared = rig.operations.status().proxies().getFirst().proxy().defaultGroup();
        rig.operations.sniRoutes("web").add(new SniRoute("api.example.com", shared, false));
        openPage();

        weigh(row("10.0.0.2"), "5");
        weigh(row("server name") + ".nextSibling", "6");
        weigh(row("10.0.0.3"), "7");

        Proxy web = rig.operations.status().proxies().getFirst().proxy();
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
        openPage();
        openWeightDialog(row("10.0.0.2"));
        rig.put("/api/v1/proxies/web/weights/10.0.0.1:8080?weight=9", "");

        submitWeight("5");

        assertThat(rig.operations
                        .status()
                        .proxies()
                        .getFirst()
                        .proxy()
                        .defaultGroup()
                        .targets())
                .extracting("weight")
                .containsExactly(9, 5);
    }

    private static void weigh(String row, String weight) {
        openWeightDialog(row);
        submitWeight(weight);
    }

    private static void openWeightDialog(String row) {
        browser.run(row
                + ".querySelector('button:last-child').click(); document.querySelector('#confirm-weight').value = ''");
    }

    private static void submitWeight(String weight) {
        browser.type("#confirm-weight", weight + ENTER);
        browser.await("it is done", "!document.querySelector('#confirm').open");
    }

    @Test
    void a_failing_target_in_two_routes_counts_as_one_problem() {
        Group shared = rig.operations.status().proxies().getFirst().proxy().defaultGroup();
        rig.operations.sniRoutes("web").add(new SniRoute("api.example.com", shared, false));
        fails("10.0.0.1:8080", "connection refused");
        openPage();
        browser.await("the failure is told", "document.querySelector('#problems').innerText.includes('refused')");
        assertThat(browser.text("#target-table")).contains("server name api.example.com");
        assertThat(browser.text("#problems")).contains("1 problem", "10.0.0.1:8080 in web: unhealthy");
    }

    @Test
    void the_cluster_panel_lists_each_node_and_its_replicated_connections() {
        rig.cluster.become(CannedCluster.of(ClusterNode.State.DEAD));
        openPage();
        browser.await("the cluster is there", "document.querySelectorAll('#node-list li').length === 3");
        assertThat(browser.text("#cluster"))
                .contains(
                        "this node",
                        "40 of its connections replicated here",
                        "dead",
                        "57 of 60 connections replicated to a peer");
        assertThat(browser.text("#problems")).contains("lb-3 is dead", "was at 10.0.0.3:7946");
        assertThat(browser.text("#failover")).isEqualTo("A failover now would lose 3 of 60 connections");
        assertThat(browser.complaints()).isEmpty();
    }

    @Test
    void drain_and_undrain_work_by_keyboard_after_a_confirmation() {
        openPage();
        browser.run(row("10.0.0.3") + ".querySelector('button').focus()");
        browser.press(ENTER);
        browser.await("it asks", "document.querySelector('#confirm').open");
        assertThat(browser.text("#confirm"))
                .contains("Drain 10.0.0.3:8080 in web?", "No other target of web for clients of 192.168.0.0/16");
        assertThat(browser.run("return document.activeElement.id").asText()).isEqualTo("confirm-no");
        assertThat(rig.operations.status().conditions().drains()).isEmpty();

        browser.press(TAB + ENTER);
        browser.await("it is drained", row("10.0.0.3") + ".innerText.includes('Drained')");
        assertThat(rig.operations.status().conditions().drains()).hasSize(1);
        assertThat(browser.text("#drains")).contains("10.0.0.3:8080 in web", "0 connections left");

        browser.run(row("10.0.0.3") + ".querySelector('button').focus()");
        browser.press(ENTER + TAB + ENTER);
        browser.await("it serves again", row("10.0.0.3") + ".innerText.includes('Not checked')");
        assertThat(browser.complaints()).isEmpty();
    }

    @Test
    void a_target_shared_by_two_proxies_can_be_drained_in_both_at_once() {
        restart(new Rig(Rig.OPEN, """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 80}
                            :default-target {:ip "10.0.0.1" :port 8080}}
                           {:name "api" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 81}
                            :default-target {:ip "10.0.0.1" :port 8080}}]}
                """));
        openPage();
        browser.click("#target-table tbody button");
        assertThat(browser.text("#confirm")).contains("Drain 10.0.0.1:8080 in web?", "also in api");
        browser.click("#confirm-everywhere");
        browser.click("#confirm-yes");
        browser.await("both are drained", "document.querySelectorAll('#drain-list li').length === 2");
        assertThat(rig.operations.status().conditions().drains()).hasSize(2);
        assertThat(browser.text("#problems")).contains("web: no target takes new connections");

        browser.run("document.querySelector('#drain-list button').focus()");
        browser.press(ENTER + TAB + ENTER);
        browser.await("one serves again", "document.querySelectorAll('#drain-list li').length === 1");
        assertThat(browser.run("return document.activeElement.tagName").asText())
                .isNotEqualTo("BODY");
        assertThat(List.of("web", "api"))
                .filteredOn(proxy -> rig.operations
                        .status()
                        .conditions()
                        .isDrained(new ProxyTarget(proxy, Endpoint.parse("10.0.0.1:8080"))))
                .hasSize(1);
    }

    @Test
    void the_api_key_is_kept_only_in_session_storage_and_a_read_only_key_hides_the_buttons() throws Exception {
        restart(new Rig(withKeys()));
        browser.go(rig.admin.url() + "/");
        browser.await("it asks for a key", "document.querySelector('#sign-in').checkVisibility()");
        assertThat(browser.text("#board")).isEmpty();
        browser.type("#key", "not-the-key" + ENTER);
        browser.await("it is refused", "document.querySelector('#key-error').innerText.includes('not valid')");

        browser.type("#key", READ_ONLY + ENTER);
        browser.await("the targets are there", "document.querySelector('#target-table tbody tr:not(.empty)')");
        assertThat(browser.text("#rights")).isEqualTo("Read-only");
        assertThat(browser.number("#target-table tbody button")).isZero();
        assertThat(browser.run(
                                "return [sessionStorage['weir-key'], localStorage.length, document.cookie, location.href]")
                        .toString())
                .isEqualTo("[\"" + READ_ONLY + "\",0,\"\",\"" + rig.admin.url() + "/\"]");

        browser.click("#forget");
        browser.await("it asks for a key", "document.querySelector('#sign-in').checkVisibility()");
        assertThat(browser.run("return sessionStorage.getItem('weir-key')").isNull())
                .isTrue();
        browser.type("#key", KEY + ENTER);
        browser.await("the targets are there", "document.querySelector('#target-table tbody tr:not(.empty)')");
        assertThat(browser.number("#target-table tbody button")).isEqualTo(6);
    }

    @Test
    void an_unreachable_node_is_marked_as_lost_and_shows_no_live_numbers() {
        openPage();
        browser.await("it is live", "document.querySelector('#pulse').innerText.includes('Live')");
        rig.admin.close();
        browser.await("it is lost", "document.querySelector('#pulse').innerText.includes('last seen')");
        assertThat(browser.text("#lost")).contains("is not responding");
        assertThat(browser.text("header")).doesNotContain("master");
        assertThat(browser.text("#problems-title")).startsWith("Last known: ");
        assertThat(browser.run(
                                "return [...document.querySelectorAll('.tile .value')].map(one => one.innerText).join('')")
                        .asText())
                .isEqualTo("––––");
        assertThat(browser.number("#target-table tbody button:not(:disabled)")).isZero();
        browser.keep("lost");
        browser.complaints(); // clears the browser errors that the failed requests caused
    }

    @Test
    void text_from_the_node_is_never_interpreted_as_html() {
        String hostile = "<img src=x onerror=\"document.title='taken'\"><b>bold</b>";
        openPage();
        fails("10.0.0.1:8080", hostile);
        browser.await("the failure is told", "document.querySelector('#problems').innerText.includes('onerror')");
        assertThat(browser.text("#target-table")).contains(hostile);
        assertThat(browser.number("main img, main b")).isZero();
        assertThat(browser.run("return document.title").asText()).doesNotContain("taken");
        assertThat(browser.run(
                                "try { document.body.innerHTML = '<i>'; return 'set' } catch (refused) { return refused.name }")
                        .asText())
                .isEqualTo("TypeError");
        assertThat(browser.complaints()).as("the blocked assignment is logged").isNotEmpty();
    }

    @Test
    void every_element_reached_with_the_tab_key_has_a_visible_focus_indicator() {
        openPage();
        List<String> stops = new ArrayList<>();
        for (int i = 0; i < 18; i++) {
            browser.press(TAB);
            JsonNode stop = browser.run("""
                    const at = document.activeElement, style = getComputedStyle(at), box = at.getBoundingClientRect();
                    return [at.id || at.innerText, parseFloat(style.outlineWidth), box.width > 0 && box.left >= 0];
                    """);
            stops.add(stop.get(0).asText());
            assertThat(stop.get(1).asDouble()).as(stop.toString()).isGreaterThanOrEqualTo(2);
            assertThat(stop.get(2).asBoolean()).as(stop.toString()).isTrue();
        }
        assertThat(stops).startsWith("Skip to the targets").contains("find", "order", "Drain", "Weight");
    }

    @Test
    void text_contrast_meets_wcag_in_light_and_dark_mode() throws IOException {
        String contrast = new String(
                        DashboardTest.class.getResourceAsStream("contrast.js").readAllBytes(), StandardCharsets.UTF_8)
                + "return faintTexts();";
        fails("10.0.0.1:8080", "connection refused");
        rig.engine
                .submit(new StartDrain(Optional.empty(), Endpoint.parse("10.0.0.2:8080"), Optional.empty()))
                .join();
        rig.engine
                .submit(new ForceCircuit(Optional.empty(), Endpoint.parse("10.0.0.3:8080"), CircuitAction.OPEN))
                .join();
        for (boolean dark : List.of(false, true)) {
            browser.look(1280, 900, dark);
            openPage();
            browser.await("events are there", "document.querySelector('#event-list li')");
            assertThat(browser.run(contrast)).as("dark: " + dark).isEmpty();
            browser.run(row("10.0.0.1") + ".querySelector('button').click()");
            browser.await("it asks", "document.querySelector('#confirm').open");
            assertThat(browser.run(contrast)).as("dark: " + dark).isEmpty();
            browser.keep(dark ? "question-dark" : "question");
        }
        assertThat(browser.run("document.querySelector('#confirm-text').style.color = '#555'; " + contrast))
                .as("what is too faint is found")
                .isNotEmpty();
    }

    @Test
    void the_page_has_landmarks_and_labels_and_never_scrolls_horizontally() {
        fails("10.0.0.1:8080", "connection refused");
        openPage();
        browser.await("the failure is told", "document.querySelector('#problems').innerText.includes('refused')");
        JsonNode parts =
                browser.run("return [...document.querySelectorAll('header, main:not([hidden]), h1, [role=table]')]"
                        + ".filter(one => one.checkVisibility()).map(one => one.tagName)");
        assertThat(parts.valueStream().map(JsonNode::asText))
                .containsExactly("HEADER", "H1", "MAIN", "TABLE", "TABLE", "TABLE");
        assertThat(browser.run("return [...document.querySelectorAll('input, select, button')]"
                                + ".filter(one => one.checkVisibility())"
                                + ".filter(one => !(one.labels?.length || one.innerText || one.ariaLabel)).length")
                        .asInt())
                .isZero();
        for (int width : new int[] {360, 600, 800, 1024, 1280, 1440}) {
            browser.look(width, 780, false);
            browser.keep("width-" + width);
            assertThat(browser.run("""
                            return [...document.querySelectorAll('.panel')]
                              .filter(one => one.checkVisibility())
                              .filter(one => one.scrollWidth > one.clientWidth || one.getBoundingClientRect().right > innerWidth)
                              .map(one => one.id)
                            """)).as(width + " pixels").isEmpty();
            assertThat(browser.run("return document.documentElement.scrollWidth")
                            .asInt())
                    .isLessThanOrEqualTo(width);
        }
    }

    @Test
    void an_sni_route_is_shown_as_its_own_group_with_tls_hello_counts() {
        openPage();
        assertThat(browser.run("return document.querySelector('#hellos').hidden")
                        .asBoolean())
                .isTrue();

        rig.routeByName();
        fails("10.0.0.9:443", "connection refused");
        browser.await("the failure is told", "document.querySelector('#problems').innerText.includes('refused')");
        browser.await("the hellos are shown", "!document.querySelector('#hellos').hidden");

        assertThat(browser.text("#problems")).contains("web, server name api.example.com: all targets are failing");
        assertThat(browser.text("#target-table")).contains("server name api.example.com", "clients of 192.168.0.0/16");
        assertThat(browser.text("#hello-table")).contains("routed", "41", "The server name matches no route.");
        browser.keep("sni-routes");
        assertThat(browser.complaints()).isEmpty();
    }

    @Test
    void a_cluster_event_shows_the_node_name_and_the_detail() {
        openPage();
        rig.engine.announce(new Notice.MemberNotice(new NodeId("lb-2"), Notice.MemberChange.JOIN, "at 10.0.0.2:7946"));

        browser.await("the event is listed", "document.querySelector('#event-list li')");
        assertThat(browser.text("#event-list")).contains("node alive", "lb-2, at 10.0.0.2:7946");
    }

    @Test
    void many_sni_route_events_do_not_push_other_events_out_of_the_event_list() {
        openPage();
        fails("10.0.0.1:8080", "connection refused");
        browser.await("the failure is listed", "document.querySelector('#event-list li')");
        rig.setSniRoutes(101);

        browser.await(
                "the last route is listed", "document.querySelector('#event-list').innerText.includes('n100.example')");
        assertThat(browser.text("#event-list"))
                .contains("target unhealthy", "n81.example")
                .doesNotContain("n80.example");
    }
}
