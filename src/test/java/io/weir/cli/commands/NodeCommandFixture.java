package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.AdminFixture;
import io.weir.admin.FixtureCloser;
import io.weir.cli.CliJson;
import io.weir.cli.ExitCode;
import io.weir.cli.FakeCommandServices;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.io.TempDir;

/** Runs CLI commands against a real node that has an in-memory fake of the data path. */
abstract class NodeCommandFixture {

    static final String KEY = "not-so-secret";
    static final Endpoint FIRST_TARGET = Endpoint.parse("10.0.0.1:8080");

    @AutoClose
    static final FixtureCloser CLOSER = new FixtureCloser();

    final AdminFixture fixture = new AdminFixture();
    final FakeCommandServices services = new FakeCommandServices();
    final StringWriter out = new StringWriter();
    final StringWriter err = new StringWriter();

    @TempDir
    Path directory;

    @AfterEach
    void stop() {
        CLOSER.add(fixture);
    }

    /** Runs a CLI command against the test node, or against WEIR_URL if the test has set that variable. */
    int run(String... arguments) {
        services.environment.putIfAbsent("WEIR_URL", fixture.admin.url());
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true)).run(arguments);
    }

    JsonNode runJson(String... arguments) throws IOException {
        assertThat(run(arguments)).as(err.toString()).isEqualTo(ExitCode.DONE);
        return CliJson.read(out.toString().getBytes(StandardCharsets.UTF_8));
    }

    void setUpCounters() {
        int proxy = fixture.operations.status().proxies().getFirst().number();
        fixture.operations.status().targets().keySet().forEach(index -> {
            fixture.counts.put(index, 12, 1000);
            fixture.counts.put(proxy, index, 12, 1000);
            fixture.counts.putConnections(proxy, index, 40, 12);
        });
    }

    static Desired configWithAdminApi(String adminApi) {
        String settings = " :settings {:admin-api {:enabled true " + adminApi + "}}}";
        return ConfigFile.parse(AdminFixture.WEB.strip().replaceFirst("}$", settings), "node.edn");
    }

    /** A port with no listener. */
    static int closedPort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }
}
