// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import io.weir.model.HealthCheck;

/** Parses parts of a configuration from EDN text. */
public final class EdnFixtures {

    private EdnFixtures() {}

    public static Desired desired(String proxies, String settings) {
        return ConfigFile.parse("{:proxies [" + proxies + "] :settings {" + settings + "}}", "test.edn");
    }

    /** Parses a health check from the keys and values of its EDN map, given without the braces. */
    public static HealthCheck healthCheck(String keys) {
        Desired desired = desired(
                "{:name \"p\" :listen {:port 1} :default-target \"10.0.0.1:1\" :health-check {" + keys + "}}",
                ":commands {\"probe\" [\"/bin/true\"]}");
        return desired.proxies().getFirst().healthDefaults(desired.settings());
    }
}
