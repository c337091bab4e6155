// SPDX-License-Identifier: Apache-2.0
package io.weir.engine.facts;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Proxy;
import io.weir.model.SourceRoute.Source;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SetWeightTest {

    private static Desired desired(int defaultWeight, int sourceWeight, int sniWeight) {
        String group =
                "[{:ip \"10.0.0.1\" :port 443 :weight %d} {:host \"spare.test\" :port 443 :weight 5 :optional true}]";
        return ConfigFile.parse(
                """
                {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 443} :default-target %s
                            :source-routes [{:source "10.7.0.0/16" :targets %s}]
                            :sni-routes [{:sni-hostname "api.test" :targets %s}]}]}
                """.formatted(
                        group.formatted(defaultWeight), group.formatted(sourceWeight), group.formatted(sniWeight)),
                "test");
    }

    /** A target is optional ({@code :optional true}) if its host name is allowed to be unresolvable. */
    @ParameterizedTest
    @CsvSource({", , 7, 5, 5", "10.7.0.0/16, , 5, 7, 5", ", api.test, 5, 5, 7"})
    void an_optional_target_stays_optional_when_another_target_gets_a_new_weight(
            String source, String hostname, int defaultWeight, int sourceWeight, int sniWeight) {
        State before = StateFold.fold(State.INITIAL, new Event.Apply(desired(5, 5, 5)), 0);
        Event change = new Event.SetWeight(
                "web",
                Optional.ofNullable(source).map(prefix -> new Source.Prefix(Cidr.parse(prefix))),
                Optional.ofNullable(hostname),
                "10.0.0.1:443",
                7);

        Desired after = StateFold.fold(before, change, 0).desired().orElseThrow();

        assertThat(after.proxies().stream().flatMap(Proxy::requiredHosts)).isEmpty();
        assertThat(after).isEqualTo(desired(defaultWeight, sourceWeight, sniWeight));
    }
}
