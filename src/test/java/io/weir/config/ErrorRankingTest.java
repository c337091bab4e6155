package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.cli.CommandFailure;
import io.weir.cli.Failures;
import java.util.List;
import org.junit.jupiter.api.Test;

class ErrorRankingTest {

    @Test
    void an_unknown_key_error_ranks_above_a_missing_key_error() {
        String text = """
                {:proxies [{:name "web" :default-target "10.0.0.1:80"
                            :lisen {:port 80}}]}""";

        CommandFailure failure = catchThrowableOfType(
                CommandFailure.class, () -> Failures.ofConfig(() -> ConfigFile.parse(text, "weir.edn")));

        assertThat(failure.problems().getFirst()).contains("listen: is missing");
        assertThat(failure.mainProblem()).contains("unknown key :lisen");
    }

    @Test
    void the_wording_of_an_error_message_does_not_affect_the_order_of_errors() {
        ConfigException invalid = new ConfigException(
                "", List.of(new ConfigError("", 0, "first"), new ConfigError("", 0, "unknown key :quoted")));

        assertThat(ErrorRanking.of(invalid)).containsExactly("first", "unknown key :quoted");
    }
}
