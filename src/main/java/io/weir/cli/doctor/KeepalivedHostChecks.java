// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.linux.KernelFile;
import io.weir.model.Desired;
import io.weir.model.IpAddress.Family;
import io.weir.node.host.Finding;
import io.weir.node.vip.KeepalivedFile;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Checks that keepalived's scripts are installed and allowed by SELinux. */
record KeepalivedHostChecks(Path root) {

    private static final String MODULE = "weir-keepalived";

    /**
     * Under SELinux, a keepalived script can read the BPF file system only if it is executed directly from
     * /usr/libexec/keepalived. This pattern matches such commands.
     */
    private static final Pattern UNCONFINED = Pattern.compile("(\\S+sh -c '?|\\S+/env )?/usr/libexec/keepalived/.*");

    private static final Pattern SCRIPT_PATH = Pattern.compile("(?<![^\\s'])/[^\\s']*/weir-(ready|vips)(?![^\\s'])");

    /** Checks that the Weir scripts named in keepalived.conf exist. */
    List<Finding> missingScripts(KeepalivedFile file) {
        return file.weirScripts().stream()
                .flatMap(command -> SCRIPT_PATH.matcher(command).results())
                .map(MatchResult::group)
                .distinct()
                .filter(script -> Files.notExists(root.resolve(script.substring(1))))
                .map(script -> problem(file.path() + " runs " + script + ", which does not exist, so keepalived cannot"
                        + " manage the VIPs: copy the script from the source tree's cluster-config/"))
                .toList();
    }

    List<Finding> selinux(KeepalivedFile file) {
        if (!KernelFile.text(root.resolve("sys/fs/selinux/enforce").toString()).equals("1")) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        file.weirScripts().stream()
                .filter(UNCONFINED.asMatchPredicate().negate())
                .forEach(command -> findings.add(warning("SELinux is enforcing, and confines keepalived's script \""
                        + command + "\": in " + file.path() + ", write \"/usr/bin/bash -c '/usr/libexec/keepalived/"
                        + command.replaceFirst(".*/weir[- ]([^']*).*", "weir-$1") + "'\", and restart keepalived")));
        if (!file.fifos().isEmpty() && !hasModule()) {
            findings.add(warning("SELinux is enforcing, and may not let keepalived report its VRRP state to weir:"
                    + " semodule -i /usr/share/weir/selinux/" + MODULE + ".cil, and restart keepalived"));
        }
        return findings;
    }

    /** Whether Weir's SELinux module is installed. The 400 in the path is the default priority of semodule(8). */
    private boolean hasModule() {
        return Optional.ofNullable(root.resolve("var/lib/selinux").toFile().listFiles()).stream()
                .flatMap(Stream::of)
                .anyMatch(policy -> new File(policy, "active/modules/400/" + MODULE).exists());
    }

    /** Checks that arping and perl are installed, because the script {@code weir-vips} needs them to announce VIPs. */
    List<Finding> announcementTools(KeepalivedFile file, Desired desired) {
        return desired.proxies().stream()
                .filter(_ -> file.runsWeirVips())
                .flatMap(proxy -> proxy.listen().addresses().stream())
                .filter(vip -> !file.instances().containsKey(vip))
                .map(vip -> vip.family() == Family.V4 ? "arping" : "perl")
                .distinct()
                .filter(tool -> Stream.of("usr/local/sbin", "usr/local/bin", "usr/sbin", "usr/bin", "sbin", "bin")
                        .noneMatch(directory -> Files.exists(root.resolve(directory, tool))))
                .map(tool -> warning("weir-vips cannot announce VIPs after a failover, so neighbours may keep sending"
                        + " to the other host: install " + tool))
                .toList();
    }
}
