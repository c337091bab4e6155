package io.weir.admin.metrics;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.config.ErrorRanking;
import org.junit.jupiter.api.Test;

class ReloadCountsTest {

    @Test
    void a_refused_reload_reports_a_misspelt_key_even_if_another_error_comes_first() {
        ConfigException error = catchThrowableOfType(ConfigException.class, () -> ConfigFile.parse("""
                {:proxies [{:name "web" :default-target {:ip "10.0.0.1" :port 80}
                            :lisen {:interfaces ["eth0"] :port 80}}]}""", "weir.edn"));
        assertThat(error.lines().getFirst()).doesNotContain(":lisen");

        ReloadCounts counts = new ReloadCounts(0);
        counts.failed(ReloadCounts.Result.REFUSED, ErrorRanking.of(error));

        assertThat(counts.failure())
                .get()
                .asString()
                .contains("unknown key :lisen")
                .endsWith("; correct the file, then 'weir reload'");
    }
}
