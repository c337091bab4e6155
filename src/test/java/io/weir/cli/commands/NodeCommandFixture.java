package io.weir.cli.commands;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.Rig;
import io.weir.admin.StoppingRigs;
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
    static final Endpoint FIRST = Endpoint.parse("10.0.0.1:8080");

    @AutoClose
    static final StoppingRigs STOPPING = new StoppingRigs();

    final Rig rig = new Rig();
    final FakeCommandServices services = new FakeCommandServices();
    final StringWriter out = new StringWriter();
    final StringWriter err = new StringWriter();

    @TempDir
    Path directory;

    @AfterEach
    void stop() {
        STOPPING.add(rig);
    }

    /** Runs a CLI command against the test node, or against WEIR_URL if the test has set that variable. */
    int run(String... arguments) {
        services.environment.putIfAbsent("WEIR_URL", rig.admin.url());
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);
        return new Cli(services, new PrintWriter(out, true), new PrintWriter(err, true)).run(arguments);
    }

    JsonNode json(String... arguments) throws IOException {
        assertThat(run(arguments)).as(err.toString()).isEqualTo(ExitCode.DONE);
        return CliJson.read(out.toString().getBytes(StandardCharsets.UTF_8));
    }

    void count() {
        int proxy = rig.operations.status().proxies().getFirst().number();
        rig.operations.status().targets().keySet().forEach(index -> {
            rig.counted.put(index, 12, 1000);
            rig.counted.put(proxy, index, 12, 1000);
            rig.counted.connect(proxy, index, 40, 12);
        });
    }

    static Desired node(String adminApi) {
        String settings = " :settings {:admin-api {:enabled true " + adminApi + "}}}";
        return ConfigFile.parse(Rig.WEB.strip().replaceFirst("}$", settings), "node.edn");
    }

    /** A port with no listener. */
    static int closedPort() throws IOException {
        try (ServerSocket socket = new ServerSocket(0)) {
            return socket.getLocalPort();
        }
    }
}
