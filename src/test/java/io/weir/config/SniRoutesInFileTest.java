package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.Lines;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests warnings and diffs for valid configurations with SNI routes. {@code bad-input.txt} covers the errors. */
class SniRoutesInFileTest {

    private static final String FILE = """
            {:proxies [{:name "https" :listen {:interfaces ["eth0"] :port 443}
              :default-target {:ip "10.0.0.1" :port 443}
              :sni-routes [{:sni-hostname "a.example"
                            :target {:host "app.example" :port 443 :health-check {:type :tcp}}}]}]}
            """;

    private final ConfigFile file = ConfigFile.read(FILE, "tls.edn");

    @Test
    void sni_targets_are_validated_like_other_targets() {
        assertThat(file.hosts()).containsValue("app.example");
        assertThat(file.warnings())
                .singleElement()
                .asString()
                .startsWith("tls.edn:4: proxies[0].sni-routes[0].target.health-check: this check never runs");
    }

    @Test
    void only_udp_listeners_get_the_note_that_sni_routes_do_not_support_quic() {
        assertThat(file.notes()).anyMatch(note -> note.contains("QUIC"));
        assertThat(ConfigFile.read(FILE.replace(":listen {", ":listen {:protocols [:tcp] "), "tls.edn")
                        .notes())
                .noneMatch(note -> note.contains("QUIC"));
    }

    @Test
    void route_names_are_compared_after_normalization() {
        assertThat(changesTo("A.Example.")).isEmpty();
        assertThat(changesTo("b.example"))
                .extracting(Change::path)
                .containsExactly("proxies[https].sni-routes[b.example]", "proxies[https].sni-routes[a.example]");
    }

    @Test
    void a_diff_names_an_added_or_removed_sni_route() {
        // Build two configurations: one with the SNI route "a.example", and one without SNI routes.
        Desired withRoute = file.desired();
        Desired withoutRoute =
                new Desired(List.of(withRoute.proxies().getFirst().withSniRoutes(List.of())), withRoute.settings());
        assertThat(List.of(Changes.between(withoutRoute, withRoute), Changes.between(withRoute, withoutRoute)))
                .allSatisfy(changes -> assertThat(changes)
                        .extracting(Change::path)
                        .containsExactly("proxies[https].sni-routes[a.example]"));
    }

    private List<Change> changesTo(String name) {
        return Changes.between(file.desired(), ConfigFile.parse(FILE.replace("a.example", name), "tls.edn"));
    }

    @Test
    void the_error_for_too_many_sni_routes_names_the_first_excess_route() {
        Proxy singleRouteProxy = file.runnable().proxies().getFirst();
        Proxy maxRoutesProxy = singleRouteProxy.withSniRoutes(Collections.nCopies(
                SniRoute.MAX_ROUTES, singleRouteProxy.sniRoutes().getFirst()));
        assertThat(RunConditions.violations(
                        new Desired(
                                List.of(maxRoutesProxy, singleRouteProxy, singleRouteProxy),
                                file.desired().settings()),
                        Lines.NONE))
                .extracting(ConfigFinding::path)
                .containsExactly("proxies[1].sni-routes[0]");
    }
}
