// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.importer.Dialect;
import io.weir.importer.Import;
import io.weir.model.Cluster;
import io.weir.model.IpAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Weir in the place of another balancer on this host: its files, and the steps to switch over and to go back. */
public final class Switchover {

    private final Import imported;
    private final Path etc;
    private final Optional<IpAddress> peer;

    public Switchover(Import imported, Path etc, Optional<IpAddress> peer) {
        this.imported = imported;
        this.etc = etc;
        this.peer = peer;
    }

    /** @throws CommandFailure if the file cannot be read, or its own program would refuse it */
    public static Import read(CommandServices services, Path file, Optional<Dialect> dialect) {
        try {
            return Import.of(
                    file,
                    dialect,
                    new Import.Host(services.network().hostName(), services::environment, services::errors));
        } catch (Import.UnreadableException unreadable) {
            throw new CommandFailure(ExitCode.USAGE, unreadable.problems());
        }
    }

    public SetupFiles files() {
        Map<String, String> settings = new LinkedHashMap<>();
        settings.put("dns-cache-path", "\"/var/lib/weir/dns\"");
        settings.put("access-log", "{:enabled false :path \"/var/log/weir/access.log\"}");
        settings.put("admin-api", "{:enabled true :api-key-file \"/etc/weir/api-key\"}");
        peer.ifPresent(other -> settings.put(
                "cluster",
                "{:enabled true :bind-address :auto :seeds [\"%s:%d\"] :keyring-file \"/etc/weir/keyring\"}"
                        .formatted(other.beforePort(), Cluster.DEFAULT.bindPort())));
        return new SetupFiles(etc, imported.configuration(settings), imported.keepalived(), peer.isPresent());
    }

    /** Must be called before the files are written, because it names the copy that is then made. */
    public List<String> steps() {
        String program = imported.dialect().program();
        boolean staysInUse = imported.keepalived().isPresent();
        Path keepalived = etc.resolve("keepalived/keepalived.conf");
        List<String> steps = new ArrayList<>(List.of(""));
        peer.ifPresentOrElse(
                other -> steps.addAll(List.of(
                        "Give the other host the key, and set it up in the same way with this one as its --peer:",
                        "  scp -p " + etc.resolve("weir/keyring") + " root@" + other.beforePort() + ":/etc/weir/")),
                () -> steps.add(
                        "If this host is one of a pair, " + (staysInUse ? "put keepalived's old file back and " : "")
                                + "repeat this with --peer ADDRESS, so that connections outlive a failover."));
        steps.add(
                "This host's firewall will not see the clients of these services: what it keeps out goes into :allow or :deny.");
        steps.add("To switch over, of a pair on the backup first. Connections through " + program
                + " end, and their clients connect again:");
        String begin = "systemctl enable weir && systemctl restart weir";
        String over;
        String back;
        if (staysInUse) {
            over = "  systemctl stop keepalived && " + begin + " && systemctl start keepalived";
            back = "  cp -p " + SetupHost.placeOfCopy(keepalived) + " " + keepalived
                    + " && systemctl restart keepalived";
        } else if (imported.mayHaveSites()) {
            over = "  take the stream block out of nginx's file, then: systemctl reload nginx && " + begin;
            back = "  put the stream block back, then: systemctl reload nginx";
        } else {
            over = "  systemctl disable --now " + program + " && " + begin;
            back = "  systemctl enable --now " + program;
        }
        if (imported.dialect() != Dialect.KEEPALIVED && Files.exists(keepalived)) {
            steps.add("  if keepalived tracks " + program
                    + ", let it track \"/usr/bin/bash /usr/bin/weir-ready\" instead");
        }
        steps.addAll(List.of(
                over, "  weir doctor", "To go back:", "  systemctl disable --now weir && weir detach --force", back));
        return steps;
    }
}
