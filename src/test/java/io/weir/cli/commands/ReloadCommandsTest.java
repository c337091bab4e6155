package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.cli.ExitCode;
import io.weir.config.ConfigFile;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests the reload and check commands, which compare a file with the node's running configuration. */
class ReloadCommandsTest extends NodeCommandFixture {

    @Test
    void the_reload_command_prints_the_changes_that_the_node_reports() throws IOException {
        assertThat(run("reload")).as(err.toString()).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).isEqualTo("settings.on-stop: :keep -> none (needs a restart)\n");

        JsonNode change = runJson("reload", "--json").path("changes").get(0);
        assertThat(change.path("path").asText()).isEqualTo("settings.on-stop");
        assertThat(change.path("before").asText()).isEqualTo(":keep");
        assertThat(change.path("after").isNull()).isTrue();
        assertThat(change.path("needs-restart").asBoolean()).isTrue();
    }

    @Test
    void reload_warns_if_the_given_file_differs_from_the_running_configuration() {
        services.files.put("web.edn", ConfigFile.parse(AdminFixture.WEB, "web.edn"));
        services.files.put("new.edn", ConfigFile.parse(AdminFixture.WEB.replace("10.0.0.3", "10.0.0.4"), "new.edn"));

        assertThat(run("reload", "-c", "web.edn")).isEqualTo(ExitCode.DONE);
        assertThat(err.toString()).isEmpty();
        assertThat(run("reload", "-c", "new.edn")).isEqualTo(ExitCode.DONE);
        assertThat(err.toString())
                .isEqualTo("weir: this node does not run new.edn: it reloaded the file that it was started with\n");
    }

    @Test
    void reload_falls_back_to_a_signal_if_the_node_refuses_the_configured_api_key() throws IOException {
        Path keyFile = Files.writeString(directory.resolve("key"), "the-next-key");
        String file = Files.createFile(directory.resolve("node.edn")).toString();
        try (AdminFixture nodeWithKey = new AdminFixture(AdminFixture.settings(Optional.of(KEY)))) {
            String url = nodeWithKey.admin.url();
            services.files.put(
                    file,
                    configWithAdminApi(":port " + URI.create(url).getPort() + " :api-key-file \"" + keyFile + "\""));
            services.environment.put("WEIR_URL", "");
            assertThat(run("reload", "-c", file)).as(err.toString()).isEqualTo(ExitCode.DONE);
            assertThat(out.toString()).startsWith("settings.udp-timeout-sec: 60 -> 30");
            assertThat(run("reload", "-c", file, "--url", url)).isEqualTo(ExitCode.UNSUPPORTED);
        }
    }

    @Test
    void reload_uses_a_signal_if_the_api_is_unreachable_or_a_pin_path_is_given() throws IOException {
        services.files.put("node.edn", configWithAdminApi(":port " + closedPort()));
        services.environment.put("WEIR_URL", "");
        assertThat(run("reload", "-c", "node.edn")).as(err.toString()).isEqualTo(ExitCode.DONE);
        assertThat(out.toString())
                .isEqualTo(
                        "settings.udp-timeout-sec: 60 -> 30\nsettings.max-connections: 10 -> 20 (needs a restart)\n");
        assertThat(err.toString()).isEmpty();

        assertThat(run("reload", "--pin-path", "/none")).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(err.toString()).isEqualTo("weir: no node is running with the pin path /none\n");
    }

    @Test
    void the_check_command_with_the_diff_option_shows_what_a_reload_would_change() throws IOException {
        services.files.put(
                "other.edn",
                ConfigFile.parse(AdminFixture.WEB.replace("70", "60").replace("30", "40"), "other.edn"));

        assertThat(run("check", "-c", "other.edn", "--diff")).as(err.toString()).isEqualTo(ExitCode.DONE);
        assertThat(out.toString().lines().skip(1).filter(line -> !line.startsWith("warning")))
                .containsExactly(
                        "proxies[web].default-target[10.0.0.1:8080].weight: 70 -> 60",
                        "proxies[web].default-target[10.0.0.2:8080].weight: 30 -> 40");

        JsonNode changes =
                runJson("check", "-c", "other.edn", "--diff", "--json").path("changes");
        assertThat(changes).hasSize(2);
        assertThat(changes.get(1).path("after").asText()).isEqualTo("40");

        services.files.put("same.edn", ConfigFile.parse(AdminFixture.WEB, "same.edn"));
        assertThat(run("check", "-c", "same.edn", "--diff")).isEqualTo(ExitCode.DONE);
        assertThat(out.toString()).endsWith("nothing has changed\n");
    }

    @Test
    void the_check_command_needs_a_running_node_only_for_the_diff_option() throws IOException {
        String unreachableUrl = "http://127.0.0.1:" + closedPort();
        services.environment.put("WEIR_URL", unreachableUrl);
        assertThat(run("check", "-c", "any.edn")).isEqualTo(ExitCode.DONE);
        assertThat(run("check", "-c", "any.edn", "--diff")).isEqualTo(ExitCode.UNREACHABLE);
        assertThat(run("check", "-c", "any.edn", "--json")).isEqualTo(ExitCode.USAGE);
        assertThat(run("check", "-c", "wrong.edn", "--diff")).isEqualTo(ExitCode.USAGE);
    }
}
