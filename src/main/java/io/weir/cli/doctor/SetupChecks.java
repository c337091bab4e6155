// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import io.weir.config.setup.Network;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.host.HostObstacles;
import io.weir.node.vip.KeepalivedFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/**
 * Checks that this host can run the configuration that {@code weir setup} generates, before any service starts. The
 * checks cover the firewall, SELinux, and the scripts that the configuration names.
 */
public final class SetupChecks {

    private SetupChecks() {}

    /** Returns one line for each firewall or SELinux change that the operator must make. Never throws. */
    public static List<String> warnings(Supplier<Desired> configuration, Path keepalived, Network network) {
        return HostObstacles.describe(() -> examine(configuration.get(), keepalived, network)).stream()
                .distinct()
                .map(text -> "warning: " + text)
                .toList();
    }

    private static List<Finding> examine(Desired desired, Path keepalived, Network network) {
        FirewallChecks firewall = new FirewallChecks();
        List<Finding> findings = new ArrayList<>(HostObstacles.ofFirewall(desired));
        findings.addAll(AddressHookChecks.examine(desired.settings()));
        if (desired.settings().control().cluster().enabled()) {
            findings.addAll(firewall.peers(desired.settings().control().cluster(), network));
        }
        if (desired.settings().bgp().enabled()) {
            findings.addAll(firewall.bfd(desired));
        }
        if (desired.settings().control().vrrpNotifyFifo().isPresent() && Files.exists(keepalived)) {
            KeepalivedFile file = new KeepalivedFile(keepalived);
            findings.addAll(firewall.adverts(file));
            KeepalivedHostChecks host = new KeepalivedHostChecks(Path.of("/"));
            findings.addAll(host.missingScripts(file));
            findings.addAll(host.selinux(file));
        }
        return findings;
    }
}
