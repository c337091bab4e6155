package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.LabTest;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests CLI commands while the configuration file of a running node is invalid. */
@LabTest
class DamagedFileLabTest {

    @Test
    void commands_warn_about_a_damaged_config_file_and_still_reach_the_running_node() {
        try (Lab lab = new Lab()) {
            Host lb = lab.host("lb");
            lab.link(lb, "eth0", lab.host("client"), "eth0");
            Weir weir = new Weir(lb, "lb");
            String file = lab.file("lb.edn").toString();
            weir.begin("""
                    {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80}
                                :default-target [{:ip "10.0.0.1" :port 80 :weight 50} {:ip "10.0.0.2" :port 80 :weight 50}]}]
                     :settings {:pin-path "%s" :admin-api {:enabled true :port 9000 :api-key "correct-horse"}}}
                    """.formatted(weir.pins())).await(line -> line.contains(" ready: "));

            weir.write("{:proxies [");
            Program.End drain =
                    weir.start(List.of(), "drain", "10.0.0.2:80", "-c", file).end();
            assertThat(drain.status()).as("%s", drain).isZero();
            assertThat(drain.errors()).singleElement().asString().startsWith("weir: warning: " + file + ":1: ");

            Program.End mistyped =
                    weir.start(List.of(), "status", "-c", file + "x").end();
            assertThat(mistyped.status()).as("%s", mistyped).isEqualTo(2);
        }
    }
}
