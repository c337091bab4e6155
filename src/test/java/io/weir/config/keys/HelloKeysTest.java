package io.weir.config.keys;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.config.Changes;
import io.weir.config.ConfigFile;
import io.weir.config.ConfigText;
import io.weir.engine.image.ServiceOptions;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Settings;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how the keys {@code :hello-timeout-ms} and {@code :when-no-name} are parsed and applied to a listener. */
class HelloKeysTest {

    private static final String ROUTES =
            ":sni-routes [{:sni-hostname \"a.example\" :target {:ip \"10.0.0.2\" :port 443}}] ";
    private static final String HELLO_KEYS = ":hello-timeout-ms 500 :when-no-name :reject";

    private static ConfigFile file(String keys) {
        return ConfigFile.read("""
                {:proxies [{:name "tls" :listen {:interfaces ["eth0"] :address "192.0.2.80" :port 443}
                            :default-target {:ip "10.0.0.1" :port 443}
                            %s}]}""".formatted(keys), "tls.edn");
    }

    private static Proxy proxy(String keys) {
        return file(keys).desired().proxies().getFirst();
    }

    @ParameterizedTest
    @CsvSource({
        "'', 3000, false",
        ":when-no-name :reject, 30000, true",
        ":hello-timeout-ms 100 :when-no-name :default, 100, false",
        ":hello-timeout-ms 3000 :when-no-name :reject, 3000, true"
    })
    void the_data_path_gets_the_effective_tls_hello_settings(String keys, int timeoutMs, boolean rejects) {
        ServiceOptions options = ServiceOptions.of(proxy(ROUTES + keys), Protocol.TCP, Settings.DEFAULT);
        assertThat(options.helloTimeout()).hasMillis(timeoutMs);
        assertThat(options.has(ServiceOptions.Flag.REJECT_UNNAMED)).isEqualTo(rejects);
    }

    @Test
    void tls_hello_settings_cause_a_warning_in_a_proxy_without_sni_routes() {
        assertThat(ServiceOptions.of(proxy(ROUTES + HELLO_KEYS), Protocol.UDP, Settings.DEFAULT))
                .isEqualTo(ServiceOptions.of(proxy(HELLO_KEYS), Protocol.TCP, Settings.DEFAULT))
                .isEqualTo(ServiceOptions.of(proxy(""), Protocol.TCP, Settings.DEFAULT));
        assertThat(file(ROUTES + HELLO_KEYS).warnings()).isEmpty();
        assertThat(file(HELLO_KEYS).warnings())
                .containsExactly(
                        "tls.edn:3: proxies[0].hello-timeout-ms: does nothing without :sni-routes, because the TLS ClientHello is not read",
                        "tls.edn:3: proxies[0].when-no-name: does nothing without :sni-routes, because the TLS ClientHello is not read");
    }

    /** Both the configuration file and the Java API enforce the range. */
    @Test
    void a_tls_hello_timeout_outside_the_allowed_range_is_refused() {
        assertThatThrownBy(() -> file(":hello-timeout-ms 99 :when-no-name :drop"))
                .hasMessageContainingAll("hello-timeout-ms: 99 is below 100", "when-no-name: ", ":reject");
        assertThatThrownBy(() -> proxy("").with(ProxyOption.HELLO_TIMEOUT, Optional.of(Duration.ofMinutes(6))))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("100 to 300000 ms");
    }

    @Test
    void setting_a_key_to_its_default_value_equals_omitting_it() {
        Desired defaults = file(ROUTES).desired();
        Desired explicit = file(ROUTES + ":when-no-name :default").desired();
        assertThat(ConfigText.compact(explicit)).doesNotContain("when-no-name", "hello-timeout-ms");
        assertThat(Changes.between(defaults, explicit)).isEmpty();
        assertThat(Changes.between(defaults, file(ROUTES + HELLO_KEYS).desired()))
                .extracting(Change::path)
                .containsExactly("proxies[tls].hello-timeout-ms", "proxies[tls].when-no-name");
    }
}
