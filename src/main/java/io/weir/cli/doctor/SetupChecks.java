// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import io.weir.cli.CommandServices;
import io.weir.model.Desired;
import io.weir.node.host.Finding;
import io.weir.node.host.HostObstacles;
import io.weir.node.vip.KeepalivedFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Checks the firewall, SELinux and scripts for the files of {@code weir setup}, before any service starts. */
public final class SetupChecks {

    private SetupChecks() {}

    /** Returns one line for each firewall or SELinux change that the operator must make. Never throws. */
    public static List<String> warnings(Path etc, CommandServices services) {
        return HostObstacles.describe(() -> examine(etc, services)).stream()
                .distinct()
                .map(text -> "warning: " + text)
                .toList();
    }

    private static List<Finding> examine(Path etc, CommandServices services) {
        Desired desired = services.load(etc.resolve("weir/weir.edn")).desired();
        Path keepalived = etc.resolve("keepalived/keepalived.conf");
        FirewallChecks firewall = new FirewallChecks();
        List<Finding> findings = new ArrayList<>(HostObstacles.ofFirewall(desired));
        findings.addAll(HostRequirements.addressHook(desired.settings()));
        if (desired.settings().control().cluster().enabled()) {
            findings.addAll(firewall.peers(desired.settings().control().cluster(), services.network()));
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
