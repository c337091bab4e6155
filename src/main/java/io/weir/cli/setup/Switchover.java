// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.setup;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.config.importer.Dialect;
import io.weir.config.importer.Import;
import io.weir.config.importer.Import.VrrpFile;
import io.weir.config.setup.Network;
import io.weir.config.setup.SourceWarnings;
import io.weir.model.Cluster;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Plans the switch from another load balancer to Weir on this host: the files, the steps and the rollback. */
public final class Switchover {

    private final Import imported;
    private final Path etc;
    private final Network network;
    private final Optional<VrrpFile> vrrp;
    private final List<IpAddress> vrrpAddresses;

    public Switchover(CommandServices services, Import imported, Path etc) {
        try {
            this.vrrp = imported.vrrp(etc.resolve("keepalived/keepalived.conf"), host(services));
        } catch (Import.UnreadableException e) {
            throw new CommandFailure(ExitCode.USAGE, e.problems());
        }
        this.vrrpAddresses = vrrp.map(VrrpFile::addresses).orElse(List.of());
        this.imported = imported;
        this.etc = etc;
        this.network = services.network();
    }

    public static Import read(CommandServices services, Path file, Optional<Dialect> dialect) {
        try {
            return Import.of(file, dialect, host(services));
        } catch (Import.UnreadableException e) {
            throw new CommandFailure(ExitCode.USAGE, e.problems());
        }
    }

    private static Import.Host host(CommandServices services) {
        return new Import.Host(services.network().hostName(), services::environment, services::errors);
    }

    /**
     * Checks that the source NAT addresses are unused and can fail over with the VIPs. Returns warnings, and throws
     * {@link CommandFailure} for errors.
     */
    public List<String> checkSources(List<IpAddress> sources, Optional<IpAddress> peer) {
        sources.forEach(source -> requireMovable(source, peer));
        List<IpAddress> inUse = sources.stream()
                .filter(source -> !vrrpAddresses.contains(source))
                .filter(network::isUsedElsewhere)
                .toList();
        int port = Cluster.DEFAULT.bindPort();
        // Reject a NAT source address that another host uses. If the peer already runs Weir, print a warning instead:
        // the peer may hold the address legitimately, as the VRRP master.
        if (!inUse.isEmpty()
                && !(peer.isPresent() && network.canConnect(new Endpoint(peer.get(), Optional.empty(), port)))) {
            throw CommandFailure.usage("--source-address: another host already has " + inUse.getFirst()
                    + ": name a free address. If the peer already uses the address as Weir's source address, make TCP port "
                    + port + " of the --peer reachable");
        }
        return inUse.stream().map(SourceWarnings::alreadyInUse).toList();
    }

    /**
     * Creates Weir's files from the old load balancer's configuration. Enables clustering if a peer is given.
     *
     * @param sources the default source addresses for full NAT. They are stored in the settings, so that hosts joining
     *     later get them too
     */
    public SetupFiles files(Optional<IpAddress> peer, boolean isShared, List<IpAddress> sources) {
        Map<String, String> settings = new LinkedHashMap<>();
        settings.put("dns-cache-path", "\"/var/lib/weir/dns\"");
        settings.put("access-log", "{:enabled false :path \"/var/log/weir/access.log\"}");
        settings.put("admin-api", "{:enabled true :api-key-file \"/etc/weir/api-key\"}");
        vrrp.flatMap(VrrpFile::notifyFifo).ifPresent(fifo -> settings.put("vrrp-notify-fifo", fifo));
        if (!sources.isEmpty()) {
            Stream<String> quoted = sources.stream().distinct().map(source -> "\"" + source + "\"");
            settings.put("source-addresses", quoted.collect(Collectors.joining(" ", "[", "]")));
        }
        if (isShared) {
            settings.put("revisions", "true");
        }
        peer.ifPresent(address -> settings.put(
                "cluster",
                "{:enabled true :bind-address :auto :seeds [%s] :keyring-file \"/etc/weir/keyring\"}"
                        .formatted(seeds(address))));
        boolean sharesVips = peer.isPresent() && isShared && vrrp.isPresent();
        List<IpAddress> fixed = sharesVips ? fixedAddresses(peer.get()) : List.of();
        SetupFiles files = files(imported.configuration(settings), Optional.empty(), fixed);
        peer.ifPresent(_ -> files.addKeyring(SetupHost.SERVICE_GROUP));
        return files;
    }

    /** Checks that a NAT source address can fail over together with the VIPs. */
    private void requireMovable(IpAddress source, Optional<IpAddress> peer) {
        // A single host without keepalived never fails over, so any of its addresses can be the NAT source.
        if (vrrpAddresses.contains(source) || (vrrp.isEmpty() && peer.isEmpty() && network.hasAddress(source))) {
            return;
        }
        CommandFailure.refuseIf(
                vrrpAddresses.isEmpty() || vrrp.flatMap(VrrpFile::notifyFifo).isEmpty(),
                "--source-address: nothing would add " + source
                        + " to this host: add it to a virtual_ipaddress block in keepalived.conf first");
        List<Network.IfAddress> subnets = network.addresses().stream()
                .filter(held -> held.isOnLink(source))
                .toList();
        CommandFailure.refuseIf(
                subnets.isEmpty()
                        || peer.equals(Optional.of(source))
                        || subnets.stream().anyMatch(held -> held.address().equals(source) || held.isReserved(source)),
                "--source-address: " + source
                        + " cannot move with the VIPs: name a free address in this host's subnet towards the servers");
    }

    /** Returns this host's addresses. Omits keepalived's VIPs, and also omits the address used to reach the peer. */
    private List<IpAddress> fixedAddresses(IpAddress peer) {
        Optional<IpAddress> clusterIp = network.sourceFor(peer, vrrpAddresses);
        return network.addresses().stream()
                .map(Network.IfAddress::address)
                .filter(address -> !vrrpAddresses.contains(address) && !clusterIp.equals(Optional.of(address)))
                .toList();
    }

    public SetupFiles filesForJoining(String configuration, String keys) {
        return files(configuration, Optional.of(keys), List.of());
    }

    private SetupFiles files(String configuration, Optional<String> keys, List<IpAddress> fixedAddresses) {
        SetupFiles files = new SetupFiles(etc, configuration, keys);
        vrrp.ifPresent(file -> files.addKeepalived(file.text()));
        return files.replacing(imported.dialect(), fixedAddresses);
    }

    /** Lists both this host and its peer as cluster seeds, because the peer later gets a copy of this configuration. */
    private String seeds(IpAddress peer) {
        Optional<IpAddress> local = network.sourceFor(peer, vrrpAddresses);
        CommandFailure.refuseIf(
                network.hasAddress(peer),
                peer + " is an address of this host: --peer is the other load balancer's own address");
        return Stream.concat(local.stream(), Stream.of(peer))
                .sorted()
                .map(node -> "\"%s:%d\"".formatted(node.beforePort(), Cluster.DEFAULT.bindPort()))
                .collect(Collectors.joining(" "));
    }

    /** Returns the instructions to print for the operator after the files have been written. */
    public List<String> steps(Optional<IpAddress> peer, boolean isShared) {
        if (peer.isEmpty()) {
            return steps("If this host is one of a pair, run 'weir setup --undo' and repeat this with --peer ADDRESS,"
                    + " so that connections survive a failover.");
        }
        return isShared
                ? steps(
                        "When Weir runs here, 'weir cluster invite' prints the command for the other host. Add --from FILE to it.")
                : steps(
                        "Give the other host the key, and set it up with the same options, but with this one as its --peer:",
                        SetupFiles.copyKeyringCommand(etc, peer.get()));
    }

    public List<String> stepsAfterJoining() {
        return steps("This host takes its services from the cluster, and not from the local configuration of "
                + imported.dialect().program() + ". 'weir history current' prints them.");
    }

    private List<String> steps(String... peerSteps) {
        List<String> steps = new ArrayList<>(List.of(""));
        vrrp.ifPresent(file -> steps.addAll(file.notes()));
        steps.addAll(List.of(peerSteps));
        steps.addAll(List.of(
                "This host's firewall will not see the clients of these services: move its rules for them to :allow or :deny.",
                "To switch over (in a pair, start with the backup). Connections through "
                        + imported.dialect().program() + " end, and their clients connect again:",
                "  " + (imported.mayHaveSites() ? "take the stream block out of nginx's file, then: " : "")
                        + String.join(" && ", switchCommands()),
                "  weir doctor",
                "To go back:",
                "  weir setup --undo"));
        return steps;
    }

    /** Returns the commands that switch to Weir. They stop keepalived first, so that a peer takes over the VIPs. */
    private List<String> switchCommands() {
        List<String> commands = new ArrayList<>();
        vrrp.ifPresent(_ -> commands.add("systemctl stop keepalived"));
        if (imported.mayHaveSites()) {
            commands.add("systemctl reload nginx");
        } else if (imported.dialect() != Dialect.KEEPALIVED || vrrp.isEmpty()) {
            commands.add("systemctl disable --now " + imported.dialect().program());
        }
        commands.addAll(List.of("systemctl enable weir", "systemctl restart weir"));
        vrrp.ifPresent(_ -> commands.add("systemctl start keepalived"));
        return commands;
    }
}
