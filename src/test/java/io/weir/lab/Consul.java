// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.weir.testing.Run;
import java.util.List;

/** Runs a Consul agent, installed from conda-forge, with a single service named {@code web}. */
record Consul(Host host, Program agent) {

    static final String SERVICE = "_web._tcp.service.consul";

    /** The exit status of conda.sh if micromamba is missing. */
    private static final int NO_MICROMAMBA = 127;

    /**
     * Starts an agent that listens only on the host's loopback address. Installs Consul at the first call.
     *
     * @param dnsSettings the content of {@code dns_config}; empty for Consul's defaults
     */
    static Consul start(Host host, int dnsPort, String dnsSettings) {
        String[] install = {"src/test/conda.sh", "consul", "consul"};
        assumeTrue(Run.status(install) != NO_MICROMAMBA, "needs micromamba, to install Consul from conda-forge");
        String program = Run.command(install).strip() + "/consul";
        Program agent = host.start(
                "sh",
                "-c",
                "exec \"$0\" agent -dev -node lab -bind 127.0.0.1 -dns-port $1 -hcl disable_update_check=true -hcl \"$2\" >&2",
                program,
                Integer.toString(dnsPort),
                "dns_config { " + dnsSettings + " }");
        agent.awaitLine(line -> line.contains("Synced node info"));
        return new Consul(host, agent);
    }

    /** Registers or updates a service instance. Its health check passes until {@link #setCheckResult} sets another result. */
    void register(String id, String address, int port, int weight) {
        put("service/register", """
                {"ID": "%s", "Name": "web", "Address": "%s", "Port": %d, "Weights": {"Passing": %d, "Warning": 1},
                 "Check": {"TTL": "1h", "Status": "passing"}}""".formatted(id, address, port, weight));
    }

    void deregister(String id) {
        put("service/deregister/" + id, "");
    }

    /** Sets the result of an instance's check: pass, warn or fail. */
    void setCheckResult(String id, String result) {
        put("check/" + result + "/service:" + id, "");
    }

    /** The number of SRV queries over TCP or UDP that the agent has answered. */
    long srvQueryCount() {
        return agent.errors().stream()
                .filter(line -> line.contains("request served") && line.contains("type=SRV"))
                .count();
    }

    private void put(String path, String body) {
        Run.command(host.commandLine(List.of(
                        "curl",
                        "-fsS",
                        "--noproxy",
                        "*",
                        "-XPUT",
                        "-d",
                        body,
                        "http://127.0.0.1:8500/v1/agent/" + path))
                .toArray(String[]::new));
    }
}
