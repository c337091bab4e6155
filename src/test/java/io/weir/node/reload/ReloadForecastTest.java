// SPDX-License-Identifier: Apache-2.0
package io.weir.node.reload;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.NodeLocation;
import io.weir.node.host.PinLock;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReloadForecastTest {

    @TempDir
    Path directory;

    private static Desired config(int port, String settings) {
        return ConfigFile.parse(
                "{:proxies [{:name \"web\" :listen {:port %d} :default-target \"10.0.0.1:80\"}] :settings {%s}}"
                        .formatted(port, settings),
                "weir.edn");
    }

    private List<String> refusals(Desired initialConfig, Desired activeConfig, Desired editedConfig) {
        Path file = directory.resolve("record");
        ReloadRecord record = new ReloadRecord(file);
        record.recordConfiguration(initialConfig);
        record.recordNodeFile(initialConfig);
        return ReloadForecast.refusals(file, editedConfig, () -> activeConfig);
    }

    @Test
    void changing_max_connections_is_reported_as_needing_a_restart() {
        Desired initialConfig = config(80, ":max-connections 1000");

        assertThat(refusals(initialConfig, initialConfig, config(81, ":max-connections 2000 :udp-timeout-sec 5")))
                .containsExactly("settings.max-connections: 1000 -> 2000 needs a restart");
    }

    @Test
    @Tag("kernel") // needs root, to write to /run/weir
    void no_reload_errors_are_predicted_for_a_file_that_the_node_does_not_use() throws IOException {
        Path pins = directory.resolve("pins");
        String text = "{:proxies [] :settings {:pin-path \"" + pins + "\" :max-connections 1000}}";
        Desired initialConfig = ConfigFile.parse(text, "");
        Path activeFile = Files.writeString(directory.resolve("weir.edn"), text.replace(" 1000", " 2000"));
        Path link = Files.createSymbolicLink(directory.resolve("link.edn"), activeFile);
        Path otherFile = Files.copy(activeFile, directory.resolve("imported.edn"));
        ReloadRecord record = new ReloadRecord(ReloadRecord.of(pins));
        try (PinLock _ = PinLock.acquire(pins)) {
            record.recordConfiguration(initialConfig);
            NodeRecord.write(Optional.of(activeFile), NodeLocation.of(initialConfig.settings()));

            String refusal = "settings.max-connections: 1000 -> 2000 needs a restart";
            assertThat(ReloadForecast.refusals(activeFile, false)).containsExactly(refusal);
            assertThat(ReloadForecast.refusals(link, false)).containsExactly(refusal);
            assertThat(ReloadForecast.refusals(otherFile, true)).containsExactly(refusal);
            assertThat(ReloadForecast.refusals(otherFile, false)).isEmpty();
        } finally {
            record.remove();
        }
    }

    @Test
    void a_reload_cannot_change_proxies_while_configuration_revisions_are_enabled() {
        Desired initialConfig = config(80, ":revisions true");
        Desired activeConfig = config(81, ":revisions true");

        assertThat(refusals(initialConfig, activeConfig, initialConfig)).isEmpty();
        assertThat(refusals(initialConfig, activeConfig, activeConfig)).isEmpty();
        assertThat(refusals(initialConfig, activeConfig, config(82, ":revisions true")))
                .singleElement()
                .asString()
                .contains("'weir edit'");
    }
}
