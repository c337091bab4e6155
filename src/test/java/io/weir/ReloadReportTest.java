package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.admin.metrics.ReloadCounts;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.engine.RouteChange;
import io.weir.model.Change;
import io.weir.model.Subscription;
import io.weir.node.host.SystemdNotifier;
import io.weir.node.reload.ReloadRecord;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

/** Tests how a reload is reported to systemd, to event subscribers, and in the file that records its result. */
class ReloadReportTest extends ReloadFixture {

    @Test
    void the_systemd_status_is_updated_before_the_reload_result_is_recorded() {
        List<String> statuses = new ArrayList<>();
        onReloadEnd = () -> {
            assertThat(ReloadRecord.read(directory.resolve("record")).flatMap(ReloadRecord.Entry::result))
                    .isEmpty();
            statuses.add(SystemdNotifier.summary(snapshot()));
        };
        writeConfig("", "");
        reload();
        writeConfig(WEB, "");
        reload();

        assertThat(statuses).containsExactly("no proxy, so nothing is forwarded", "1 proxy, 2 targets");
    }

    @Test
    void the_result_of_the_last_reload_is_written_to_a_file() {
        Path recordFile = directory.resolve("record");
        assertThat(ReloadRecord.read(recordFile)).isEmpty();
        reload();
        writeConfig("{:name", "");
        assertThatThrownBy(this::reload).isInstanceOf(ConfigException.class);

        ReloadRecord.Entry entry = ReloadRecord.read(recordFile).orElseThrow();

        assertThat(entry.number()).isEqualTo(2);
        assertThat(entry.result()).contains(ReloadCounts.Result.REFUSED);
        assertThat(entry.lines()).isNotEmpty().allMatch(line -> line.contains("weir.edn:"));
        new ReloadRecord(recordFile).begin();
        assertThat(ReloadRecord.read(recordFile)).contains(new ReloadRecord.Entry(3, Optional.empty(), List.of()));
    }

    @Test
    void the_reload_result_file_contains_the_changes_and_the_running_configuration() {
        Path recordFile = directory.resolve("record");
        writeConfig(WEB, ":udp-timeout-sec 20 :reply-interfaces [\"eth0\"]");

        List<Change> changes = reload();

        assertThat(ReloadRecord.read(recordFile).orElseThrow().changes())
                .hasSize(2)
                .isEqualTo(changes);
        assertThat(ConfigFile.load(ReloadRecord.configuration(recordFile))).isEqualTo(ConfigFile.load(file));
    }

    @Test
    void subscribers_get_all_route_changes_of_a_reload_in_one_batch() {
        String firstTarget = "{:ip \"10.0.0.1\" :port 1 :weight 50 :health-check {:type :http :path \"/\"}}";
        String secondTarget = firstTarget.replace(":port 1", ":port 2");
        String proxyTemplate = WEB.replace(":default-target", """
                :source-routes [{:source "10.0.0.0/8" :targets [%1$s]}]
                :sni-routes [{:sni-hostname "a.example" :targets [%1$s] :session-persistence %2$s}]
                :default-target""");
        try (Subscription<List<RouteChange>> changes = operations.proxies().subscribeRoutes(4)) {
            for (String proxies : List.of(
                    proxyTemplate.formatted(firstTarget + secondTarget, false),
                    proxyTemplate.formatted(secondTarget + firstTarget, false),
                    proxyTemplate.formatted(secondTarget + firstTarget, true),
                    "")) {
                writeConfig(proxies, "");
                reload();
            }
            assertThat(changes.take(4))
                    .map(batch -> batch.stream()
                            .map(change -> change.action() + " " + change.route())
                            .collect(Collectors.joining(", ")))
                    .containsExactly(
                            "ADDED 10.0.0.0/8, ADDED a.example",
                            "REPLACED a.example",
                            "REMOVED 10.0.0.0/8, REMOVED a.example");
        }
    }
}
