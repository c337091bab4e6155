package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.linux.Libc;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;

/**
 * Tests reloading a node's configuration file under traffic. The test that sends a burst of SIGHUPs runs last, because
 * a delayed signal could cause an unexpected reload in another test.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class ReloadCases {

    private static final int FILES_PORT = 81;
    private static final int SIGNAL_COUNT = 50;

    private final ControlSite control;
    private final Site site;
    private final Weir weir;
    private final List<Program> nginxServers = new ArrayList<>();

    ReloadCases(ControlSite control) {
        this.control = control;
        this.site = control.site();
        this.weir = control.weir();
    }

    @BeforeAll
    void startNginx() {
        List.of(1, 2).forEach(number -> nginxServers.add(Nginx.start(site.serverHost(number))));
    }

    @BeforeEach
    void useEqualWeights() {
        weir.reconfigure(config(50, 50));
    }

    @AfterAll
    void stopNginx() {
        nginxServers.forEach(Program::close);
    }

    /** Returns a configuration whose proxies all use these target weights. The proxy "files" forwards to nginx. */
    private String config(int... weights) {
        Desired base = site.desired(Settings.DEFAULT, weights);
        List<Proxy> proxies = new ArrayList<>(base.proxies());
        proxies.add(Site.proxy(
                "files",
                Site.listen(Optional.of(Site.VIP_V4), FILES_PORT),
                Site.group(
                        number -> {
                            Endpoint server = site.serverV4(number);
                            return new Endpoint(server.address(), server.zone(), Nginx.PORT);
                        },
                        weights)));
        return control.config(new Desired(proxies, base.settings()));
    }

    private Map<String, Integer> repliesByServer() {
        return ParallelClients.countByServer(40, () -> EchoClient.tcp(site.client(), Site.VIP_V4, Site.PORT));
    }

    /** Covers three kinds of reload: a weight change, a target removal, and a reload that Weir refuses. */
    @Test
    @Order(1)
    void a_download_continues_while_the_configuration_is_reloaded() throws Exception {
        Nginx.Asset asset = Nginx.createAsset(site.lab(), "big", 256);
        Download download =
                Download.start(site.client(), "http://" + Site.VIP_V4 + ":" + FILES_PORT + "/" + asset.name());
        download.allow(16L << 20);
        download.awaitLimitReached();
        int downloadServer = Integer.parseInt(download.server().substring("web".length()));
        int[] onlyDownloadServer = IntStream.of(1, 2)
                .map(number -> number == downloadServer ? 100 : 0)
                .toArray();
        int[] onlyOtherServer =
                IntStream.of(onlyDownloadServer).map(weight -> 100 - weight).toArray();

        Program.Exit changed = weir.reload(config(90, 10));
        assertThat(changed.status()).as(changed.toString()).isZero();
        assertThat(changed.output()).hasSize(6).allMatch(line -> line.contains(".weight: 50 -> "));
        download.allow(16L << 20);

        weir.reconfigure(config(onlyDownloadServer));
        assertThat(repliesByServer()).containsOnlyKeys("web" + downloadServer);
        download.allow(16L << 20);

        weir.reconfigure(config(onlyOtherServer));
        assertThat(repliesByServer()).containsOnlyKeys("web" + (3 - downloadServer));
        download.allow(16L << 20);

        Program.Exit refused = weir.reload(config(50, 50).replaceFirst(":weight 50", ":weight 70000"));
        assertThat(refused.status()).isEqualTo(2);
        assertThat(refused.errors()).singleElement().asString().contains(".edn:", "default-target", "70000");
        assertThat(repliesByServer())
                .containsOnlyKeys("web" + (3 - downloadServer))
                .containsValue(40);
        download.awaitLimitReached();

        download.finish(asset);
        Measurements.report(
                "%d MB from %s through three reloads and one that was refused", asset.bytes() >> 20, download.server());
    }

    @Test
    @Order(2)
    void a_burst_of_reload_signals_applies_the_last_file_and_loses_no_connection() {
        for (int signal = 1; signal <= SIGNAL_COUNT; signal++) {
            weir.writeConfig(config(signal, 100 - signal));
            Libc.sendSighup(control.node().pid());
            if (signal % 10 == 0) {
                repliesByServer();
            }
        }
        weir.writeConfig(config(100, 0));
        Program.Exit last = weir.reload(config(100, 0));

        assertThat(last.status()).as(last.toString()).isZero();
        assertThat(repliesByServer()).containsOnlyKeys("web1").containsValue(40);
        assertThat(control.node().isAlive()).isTrue();
    }
}
