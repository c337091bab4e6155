// SPDX-License-Identifier: Apache-2.0
package io.weir.node.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Proxy;
import io.weir.testing.EdnFixtures;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests which changes to a proxy's configuration require an update of its health checks. */
class ReweightedProxyTest {

    private static final String PROXY = """
            {:name "web" :listen {:address "192.0.2.1" :port 80} :retries 1
             :default-target [{:ip "10.0.0.1" :port 81 :weight 1} {:ip "10.0.0.2" :port 81 :weight 2}]
             :source-routes [{:source "10.9.0.0/16" :target [{:ip "10.0.0.3" :port 81 :weight 3}]}]}""";

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                ":weight 1  | :weight 5                               | true",
                ":weight 3  | :weight 5                               | true",
                "10.0.0.2   | 10.0.0.4                                | false",
                "10.0.0.3   | 10.0.0.4                                | false",
                ":weight 3} | :weight 3} {:ip \"10.0.0.4\" :port 81 :weight 4} | false",
                ":weight 2  | :weight 2 :health-check {:type :ping}   | false",
                ":retries 1 | :retries 1 :health-check {:type :ping}  | false",
                ":retries 1 | :retries 1 :proxy-protocol :v2          | false",
                ":port 80   | :port 82                                | false",
                "web        | api                                     | false",
            })
    void health_checks_need_no_update_if_only_the_target_weights_change(
            String old, String replacement, boolean keepsChecks) {
        assertThat(TargetChecks.isReweighted(proxy(PROXY), proxy(PROXY.replace(old, replacement))))
                .isEqualTo(keepsChecks);
    }

    private static Proxy proxy(String text) {
        return EdnFixtures.desired(text, "").proxies().getFirst();
    }
}
