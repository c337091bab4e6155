// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * A node that several tests reload, kill and restart. It uses a DNS server on 127.0.0.1.
 *
 * <p>Include {@link #settings} in every configuration for this node. Those settings must stay the same across reloads.
 */
final class RestartableNode {

    private final ControlSite control;
    private Optional<Program> process = Optional.empty();

    RestartableNode(ControlSite control) {
        this.control = control;
    }

    ControlSite control() {
        return control;
    }

    Path dnsCache() {
        return control.site().lab().file("names");
    }

    String settings() {
        return ":dns-cache-path \"" + dnsCache() + "\"";
    }

    /** Returns a configuration with the proxy {@code web} and these targets. */
    String config(String targets) {
        return control.config(targets, "", settings());
    }

    Program process() {
        return process.orElseThrow();
    }

    void startOrReload(String config) {
        if (process.filter(Program::isAlive).isPresent()) {
            control.weir().reconfigure(config);
        } else {
            start(config);
        }
    }

    /** Starts the node, and waits until it forwards packets. The node must not be running already. */
    void start(String config) {
        process = Optional.of(launch(config));
        process().awaitLine(line -> line.contains(" ready: "));
    }

    /** Starts {@code weir run} with its own resolv.conf in a private mount namespace, and returns immediately. */
    Program launch(String config) {
        Lab lab = control.site().lab();
        String mount = "mount --bind " + lab.write("resolv.conf", "nameserver 127.0.0.1\n") + " /etc/resolv.conf";
        control.weir().writeConfig(config);
        return control.weir()
                .start(
                        List.of("unshare", "-m", "sh", "-ec", mount + "; exec \"$@\"", "sh"),
                        "run",
                        "-c",
                        lab.file("weir.edn").toString());
    }
}
