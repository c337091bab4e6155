package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.SniRoute;
import java.util.List;

/** Checks that a syntactically valid configuration is safe to run and fits into the data path. */
public final class RunConditions {

    private RunConditions() {}

    public static Desired require(Desired desired) {
        ConfigException.throwIfAny("", violations(desired, Lines.NONE));
        return desired;
    }

    static List<ConfigFinding> violations(Desired desired, Lines lines) {
        ConfigFindings findings = new ConfigFindings(lines);
        requireKeyring(desired.settings().control().cluster(), findings);
        checkSniRouteLimit(desired, findings);
        return findings.errors();
    }

    private static void checkSniRouteLimit(Desired desired, ConfigFindings findings) {
        int remaining = SniRoute.MAX_ROUTES;
        for (int i = 0; i < desired.proxies().size() && remaining >= 0; i++) {
            int routes = desired.proxies().get(i).sniRoutes().size();
            if (routes > remaining) {
                findings.add(
                        "proxies[" + i + "].sni-routes[" + remaining + "]",
                        "all proxies together can have at most " + SniRoute.MAX_ROUTES
                                + " SNI routes; write fewer, such as one wildcard for many names");
            }
            remaining -= routes;
        }
    }

    /**
     * A cluster on a non-loopback address needs a keyring or {@code :insecure}. This check is not in the parser,
     * because some published example files break the rule and must still parse.
     */
    private static void requireKeyring(Cluster cluster, ConfigFindings findings) {
        boolean lacksKeyring = cluster.keyringFile().isEmpty() && !cluster.insecure();
        if (cluster.enabled() && lacksKeyring && !cluster.bindAddress().isLoopback()) {
            findings.add(
                    "settings.cluster.bind-address",
                    cluster.bindAddress() + " is reachable by others; without a :keyring-file anyone can join: write"
                            + " one, bind to a loopback address, or set :insecure true");
        }
    }
}
