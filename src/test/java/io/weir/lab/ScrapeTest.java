package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigText;
import io.weir.lab.Site.Frames;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.testing.LabTest;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Tests starting a node whose metrics port is in use. {@link ScrapeCases} tests the metrics themselves. */
@LabTest
class ScrapeTest {

    private Site site;
    private Weir weir;

    @BeforeEach
    void setUp() {
        site = Site.twoArm(2, Frames.OFFLOADED);
        weir = new Weir(site.balancer(), "weir");
    }

    @AfterEach
    void close() {
        site.close();
    }

    private String config(int... weights) {
        Settings settings = Settings.DEFAULT.withPinPath(weir.pinPath());
        String text = ConfigText.of(new Desired(site.desired(settings, weights).proxies(), settings));
        String disabled = ":metrics {:enabled false";
        assertThat(text).contains(disabled);
        return text.replace(disabled, ":metrics {:enabled true");
    }

    @Test
    void startup_fails_cleanly_if_the_metrics_port_is_in_use() {
        Program portHolder = site.balancer().start("nc", "-l", "127.0.0.1", "9090");
        site.balancer().awaitListening(9090);

        Program node = weir.launch(config(50, 50));

        Program.Exit exit = node.awaitExit();
        assertThat(exit.status()).isEqualTo(1);
        assertThat(exit.errors())
                .contains(
                        "weir: the metrics server cannot listen on 127.0.0.1:9090: Address already in use; set another"
                                + " :port or :bind under :metrics");
        assertThat(weir.pinPath()).doesNotExist();
        portHolder.kill();
    }
}
