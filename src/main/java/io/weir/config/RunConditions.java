package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.config.edn.Paths;
import io.weir.model.Cluster;
import io.weir.model.Desired;
import io.weir.model.SniRoute;
import java.util.List;

/** Checks that a syntactically valid configuration is safe to run and fits into the data path. */
public final class RunConditions {

    private RunConditions() {}

    /**
     * Checks a configuration that was not read from a file, and returns it.
     *
     * @throws ConfigException if a setting is unsafe, or exceeds the capacity of the data path
     */
    public static Desired require(Desired desired) {
        ConfigException.throwIfAny("", violated(desired, Lines.NONE));
        return desired;
    }

    static List<ConfigFinding> violated(Desired desired, Lines lines) {
        ConfigFindings findings = new ConfigFindings();
        requireKeyring(desired.settings().control().cluster(), lines, findings);
        roomForSniRoutes(desired, lines, findings);
        return findings.errors();
    }

    /** Reports the first SNI route that exceeds the limit. */
    private static void roomForSniRoutes(Desired desired, Lines lines, ConfigFindings findings) {
        int room = SniRoute.MAX_ROUTES;
        for (int i = 0; i < desired.proxies().size() && room >= 0; i++) {
            int routes = desired.proxies().get(i).sniRoutes().size();
            if (routes > room) {
                String path = Paths.item(Paths.key(Paths.item("proxies", i), "sni-routes"), room);
                findings.add(
                        path,
                        lines.of(path),
                        "all proxies together can have " + SniRoute.MAX_ROUTES
                                + " SNI routes; write fewer, such as one wildcard for many names");
            }
            room -= routes;
        }
    }

    /**
     * Refuses a cluster that has neither a keyring nor {@code :insecure}. This check is not in the parser, because some
     * published example files have neither setting and must still parse.
     */
    private static void requireKeyring(Cluster cluster, Lines lines, ConfigFindings findings) {
        boolean open = cluster.keyringFile().isEmpty() && !cluster.insecure();
        if (cluster.enabled() && open && !cluster.bindAddress().isLoopback()) {
            String path = "settings.cluster.bind-address";
            findings.add(
                    path,
                    lines.of(path),
                    cluster.bindAddress() + " is reachable by others; without a :keyring-file anyone can join: write"
                            + " one, bind to a loopback address, or set :insecure true");
        }
    }
}
