package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.model.AccessLog;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.Target;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the access log of a running node with curl downloads and UDP datagrams. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class AccessLogCases {

    private static final ObjectMapper JSON = new ObjectMapper();
    private static final int MEGABYTE = 1 << 20;
    private static final int UDP_HEADER = 8;
    private static final Settings.Timeouts SHORT_TIMEOUTS = new Settings.Timeouts(
            Duration.ofSeconds(300), Duration.ofSeconds(1), Duration.ofSeconds(30), Duration.ofSeconds(1));

    private final ControlSite shared;
    private final Site site;
    private final Path log;
    private Program nginx;

    AccessLogCases(ControlSite shared) {
        this.shared = shared;
        this.site = shared.site();
        this.log = site.lab().file("logs").resolve("access.log");
    }

    /**
     * Enables the access log. The proxies get unique names, to keep their log lines apart from those of other tests.
     */
    @BeforeAll
    void enableLog() {
        site.links().forEach(Link::withoutOffloads);
        nginx = Nginx.start(site.serverHost(1));
        List<Proxy> proxies = List.of(
                downloadProxy("download", Site.VIP_V4, site.serverV4(1)),
                downloadProxy("download6", Site.VIP_V6, site.serverV6(1)),
                Site.proxy("datagrams", Site.VIP_V4, Site.group(site::serverV4, 100)),
                Site.proxy("datagrams6", Site.VIP_V6, Site.group(site::serverV6, 100)));
        shared.weir().reconfigure(shared.config(new Desired(proxies, settings())));
    }

    private Settings settings() {
        Settings base = Settings.DEFAULT.withTimeouts(SHORT_TIMEOUTS);
        ControlPlane control = base.control();
        return base.withControl(new ControlPlane(
                control.health(),
                control.drains(),
                control.loadBalancing(),
                control.rateLimits(),
                control.metrics(),
                control.adminApi(),
                new AccessLog(true, AccessLog.Format.JSON, log, 100, 10, 10_000),
                control.dnsCache(),
                control.circuitBreaker(),
                control.cluster(),
                control.vrrpNotifyFifo()));
    }

    private static Proxy downloadProxy(String name, String vip, Endpoint server) {
        Endpoint target = new Endpoint(server.address(), server.zone(), Nginx.PORT);
        return Site.proxy(name, Site.listen(Optional.of(vip), Nginx.PORT), new Group(List.of(Target.of(target))));
    }

    @AfterAll
    void restoreSite() {
        site.links().forEach(Link::withOffloads);
        nginx.close();
    }

    @ParameterizedTest
    @CsvSource({Site.VIP_V4 + ", download, datagrams, 20", Site.VIP_V6 + ", download6, datagrams6, 40"})
    void a_tcp_download_and_a_udp_exchange_are_each_logged_with_their_byte_counts(
            String vip, String tcpProxy, String udpProxy, int ipHeaderBytes) throws Exception {
        Nginx.Asset asset = Nginx.createAsset(site.lab(), "asset", 1);
        String host = vip.contains(":") ? "[" + vip + "]" : vip;
        site.client().run("curl -sf -o /dev/null http://" + host + ":" + Nginx.PORT + "/" + asset.name());
        String request = "question";
        int replyLength;
        try (EchoClient connection = EchoClient.udp(site.client(), vip, Site.PORT)) {
            replyLength = connection.exchange(request).length();
            assertThat(connection.exchange(request)).hasSize(replyLength);
        }

        JsonNode download = awaitLogLine(tcpProxy);
        assertThat(download.path("protocol").asText()).isEqualTo("tcp");
        assertThat(download.path("vip").asText()).isEqualTo(host + ":" + Nginx.PORT);
        assertThat(download.path("target").asText()).endsWith(":" + Nginx.PORT);
        assertThat(download.path("ended").asText()).isEqualTo("fin");
        // The count covers the 1 MB file plus the protocol headers.
        assertThat(download.path("bytes-to-client").asInt()).isBetween(MEGABYTE, MEGABYTE + MEGABYTE / 10);
        assertThat(download.path("packets-to-target").asInt()).isPositive();

        JsonNode datagrams = awaitLogLine(udpProxy);
        assertThat(datagrams.path("protocol").asText()).isEqualTo("udp");
        assertThat(datagrams.path("ended").asText()).isEqualTo("timeout");
        // The packet counts vary from run to run, so only check that the byte counts agree with them.
        int requests = datagrams.path("packets-to-target").asInt();
        int replies = datagrams.path("packets-to-client").asInt();
        assertThat(requests).isPositive();
        assertThat(replies).isPositive();
        assertThat(datagrams.path("bytes-to-target").asInt())
                .isEqualTo(requests * (ipHeaderBytes + UDP_HEADER + request.length()));
        assertThat(datagrams.path("bytes-to-client").asInt())
                .isEqualTo(replies * (ipHeaderBytes + UDP_HEADER + replyLength));
        Measurements.report("%s: logged a download of %s bytes and a UDP flow", vip, download.path("bytes-to-client"));
    }

    private JsonNode awaitLogLine(String proxy) {
        return Await.present(
                "the access log has a line for " + proxy,
                Await.DEFAULT_TIMEOUT,
                () -> logLines().stream()
                        .filter(line -> line.path("proxy").asText().equals(proxy))
                        .findFirst());
    }

    private List<JsonNode> logLines() {
        try {
            return Files.exists(log)
                    ? Files.readAllLines(log).stream()
                            .map(AccessLogCases::parse)
                            .toList()
                    : List.of();
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static JsonNode parse(String line) {
        try {
            return JSON.readTree(line);
        } catch (IOException e) {
            throw new UncheckedIOException("malformed log line: " + line, e);
        }
    }
}
