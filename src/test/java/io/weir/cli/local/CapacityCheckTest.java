package io.weir.cli.local;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.cli.CommandFailure;
import io.weir.cli.doctor.Doctor;
import io.weir.cli.setup.SetupHost;
import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.node.host.Finding;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests {@code weir check} with configurations that are too large for the BPF maps. */
class CapacityCheckTest {

    private static final String TWO_TARGETS =
            "{:ip \"10.0.0.1\" :port # :weight 50} {:ip \"10.0.0.2\" :port # :weight 50}";

    @TempDir
    private Path directory;

    private final LocalServices services = new LocalServices();

    private static String repeatNumbered(int times, String text) {
        return IntStream.rangeClosed(1, times)
                .mapToObj(number -> text.replace("#", String.valueOf(number)))
                .collect(Collectors.joining());
    }

    /** @param targets the targets of each route; # is replaced with the route's number */
    private Path writeConfig(int routeCount, String targets) throws IOException {
        String route = "{:sni-hostname \"n#.example\" :targets [" + targets + "]}\n";

        return Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "web" :listen {:interfaces ["elsewhere0"] :port 443}
                            :default-target {:ip "10.0.0.9" :port 443} :sni-routes [%s]}]}
                """.formatted(repeatNumbered(routeCount, route)));
    }

    @Test
    void listeners_on_missing_interfaces_count_towards_the_listener_limit() throws IOException {
        Path file = Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "web" :listen {:interfaces [%s] :ports [%s]} :default-target {:ip "10.0.0.9" :port 1}}]}
                """.formatted(
                        repeatNumbered(600, "\"elsewhere#\" "), repeatNumbered(60, "#0 ")));

        assertThat(catchThrowableOfType(CommandFailure.class, () -> services.check(file))
                        .problems())
                .containsExactly("72000 listeners are too many: the data path holds 65536");
    }

    @Tag("slow")
    @ParameterizedTest
    @CsvSource({"6000, " + TWO_TARGETS + ", slots are taken", "16383, {:ip \"10.0.0.1\" :port #}, no room for target"})
    void weir_check_predicts_the_startup_error_for_an_oversized_configuration(
            int routeCount, String targets, String expectedMessage) throws IOException {
        Path file = writeConfig(routeCount, targets);
        String message = catchThrowableOfType(CommandFailure.class, () -> services.check(file))
                .problems()
                .getFirst();

        assertThat(message).startsWith("proxy 'web', route for n").contains(expectedMessage);
        try (Engine engine =
                new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE).start()) {
            engine.report(new Event.LinksChanged(Map.of("elsewhere0", new Event.Link(2))));
            assertThatThrownBy(engine.submit(new Event.Apply(ConfigFile.load(file)))::join)
                    .hasRootCauseMessage(message);
        }
    }

    @Test
    void thousands_of_routes_fit_into_the_bpf_maps_if_all_have_the_same_targets() throws IOException {
        assertThat(services.check(writeConfig(6000, TWO_TARGETS.replace("#", "443")))
                        .warnings())
                .isEmpty();
    }

    @Test
    void routes_with_the_same_targets_and_weight_ratios_share_a_maglev_table() throws IOException {
        String error = catchThrowableOfType(CommandFailure.class, () -> services.check(writeConfig(6000, TWO_TARGETS)))
                .problems()
                .getFirst();
        int firstRefusedRoute = Integer.parseInt(error.replaceFirst(".*route for n(\\d+).*", "$1"));
        String sameShares =
                TWO_TARGETS.replace("#", String.valueOf(firstRefusedRoute - 1)).replace(":weight 50", ":weight 7");
        Path file = writeConfig(firstRefusedRoute, TWO_TARGETS);
        Files.writeString(
                file,
                Files.readString(file)
                        .replace(TWO_TARGETS.replace("#", String.valueOf(firstRefusedRoute)), sameShares));

        assertThat(services.check(file).warnings()).isEmpty();
    }

    @Tag("slow")
    @Test
    void the_config_check_warns_if_dns_results_could_overflow_a_bpf_map() throws IOException {
        assertThat(services.check(writeConfig(6000, TWO_TARGETS.replace(":ip \"10.0.0.2\"", ":host \"app.example\"")))
                        .warnings())
                .anySatisfy(line -> assertThat(line).contains("if each host name", "slots are taken"));
    }

    @Test
    void the_doctor_command_reports_too_many_listeners_and_continues_its_checks() throws IOException {
        Path file = Files.writeString(directory.resolve("weir.edn"), """
                {:proxies [{:name "web" :listen {:interfaces [%s] :ports [%s]} :default-target {:host "a.invalid" :port 1}}]}
                """.formatted(
                        repeatNumbered(600, "\"elsewhere#\" "), repeatNumbered(60, "#0 ")));

        assertThat(new Doctor(new SetupHost(), false).examine(file, () -> services.loadForDoctor(file)))
                .contains(Finding.problem("72000 listeners are too many: the data path holds 65536"))
                .anyMatch(finding -> finding.text().contains("elsewhere600"));
    }
}
