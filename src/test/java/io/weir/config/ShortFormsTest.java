// SPDX-License-Identifier: Apache-2.0
package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.model.Cidr;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.testing.EdnFixtures;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Tests the abbreviated syntax of the configuration file, and the defaults of omitted keys. */
class ShortFormsTest {

    @Test
    void targets_written_as_strings_equal_their_long_form() {
        assertThat(
                        proxy(
                                ":listen {:port 80} :default-target [\"10.0.0.1:8080\" \"[2001:db8::1]:80\" \"db.example.com:5432\"]"))
                .isEqualTo(proxy("""
                        :listen {:address :local :port 80}
                        :default-target [{:ip "10.0.0.1" :port 8080 :weight 100} {:ip "2001:db8::1" :port 80 :weight 100}
                                         {:host "db.example.com" :port 5432 :weight 100}]"""));
    }

    @Test
    void a_listener_with_interfaces_but_no_address_accepts_any_destination_address() {
        assertThat(proxy(":listen {:interfaces [\"eth0\"] :port 80} :default-target \"10.0.0.1:80\"")
                        .listen()
                        .isLocal())
                .isFalse();
    }

    /** This test also checks that a prefix file may contain comments and CRLF line endings. */
    @Test
    void a_prefix_file_may_be_written_in_utf_16(@TempDir Path directory) throws IOException {
        Path list = Files.writeString(
                directory.resolve("list"),
                "\uFEFF# ours\r\n10.0.0.0/8 # office\r\n\r\n  2001:db8::1\t\r\n",
                StandardCharsets.UTF_16LE);
        Path file = Files.writeString(
                directory.resolve("weir.edn"),
                "{:proxies [{:name \"p\" :listen {:port 80} :default-target \"10.0.0.1:80\" :allow {:file \"" + list
                        + "\"}}]}");
        assertThat(ConfigFile.load(file)
                        .proxies()
                        .getFirst()
                        .option(ProxyOption.ALLOW)
                        .orElseThrow()
                        .all())
                .containsExactly(Cidr.parse("10.0.0.0/8"), Cidr.parse("2001:db8::1"));

        Files.writeString(list, "10.0.0.0/8\n10.0.0.300\n");
        assertThatThrownBy(() -> ConfigFile.load(file)).hasMessageContaining("list: line 2 is not a valid prefix");
    }

    private static Proxy proxy(String keys) {
        return EdnFixtures.desired("{:name \"p\" " + keys + "}", "").proxies().getFirst();
    }
}
