package io.weir.config.setup;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** The result of planning {@code weir setup}: the configuration files to write, and the operator's remaining steps. */
public final class Setup {

    private final SetupRequest request;
    private final InterfacePlacement placement;
    private final Network network;
    private final RoutedSources routedSources;
    private final boolean isShared;

    private Setup(SetupRequest request, InterfacePlacement placement, Network network, boolean isShared) {
        this.isShared = isShared;
        this.request = request;
        this.placement = placement;
        this.network = network;
        this.routedSources = new RoutedSources(request, placement, network);
    }

    /** Plans the setup. Throws {@link SetupException} if the request is inconsistent or does not fit this host. */
    public static Setup of(SetupRequest request, Network network) {
        return new Setup(request, new InterfacePlacement(request, network), network, false);
    }

    /** Returns a copy in which the cluster replicates configuration changes ({@code :revisions}). */
    public Setup withRevisions() {
        return new Setup(request, placement, network, true);
    }

    public String configuration() {
        return new ConfigurationDraft(request, placement).text(isShared, options(placement.nodes()));
    }

    /** Returns the NAT source addresses that belong to this node alone. Only a BGP setup has any. */
    public List<IpAddress> ownSources() {
        return new ConfigurationDraft(request, placement).ownSources();
    }

    /** Puts this node's own :source-addresses, if it has any, into a configuration that was copied from a peer. */
    public static String withSources(String peerConfig, List<IpAddress> sources) {
        String key = ConfigurationDraft.vector(":source-addresses", sources);
        return sources.isEmpty() ? peerConfig : peerConfig.replaceAll(":source-addresses\\s*\\[[^]]*]", key);
    }

    public List<String> networkNotes() {
        return routedSources.notes();
    }

    /**
     * Returns the command-line options that {@code weir setup} saved as a comment in the configuration, if any. They
     * include a {@code --peer} for every node, even for the node on which setup ran.
     */
    public static Optional<List<String>> optionsIn(String configuration) {
        return configuration
                .lines()
                .map(String::strip)
                .filter(line -> line.startsWith(ConfigurationDraft.OPTIONS_MARKER))
                .findFirst()
                .map(line -> line.substring(ConfigurationDraft.OPTIONS_MARKER.length()))
                .map(options -> List.of(options.replace("'", "").split(" ")));
    }

    public Optional<String> keepalivedConfig() {
        KeepalivedDraft draft = new KeepalivedDraft(request, placement, network);
        return request.isPair() ? Optional.of(draft.text(isShared)) : Optional.empty();
    }

    public Optional<String> timerAdvice() {
        return Optional.of("note: this host is a virtual machine, and a pause of 0.15 s would move the VIPs;"
                        + " add --vm-timers on both hosts to tolerate pauses of 2 s")
                .filter(_ -> request.isPair() && !request.cloud().hasVmTimers() && network.isVirtualMachine());
    }

    /**
     * Warns about NAT source addresses that are already in use. The ARP probe is skipped in a cloud, because a cloud's
     * network may answer for any address.
     */
    public List<String> sourceWarnings() {
        List<String> warnings = new ArrayList<>();
        for (IpAddress source :
                placement.sources.stream().map(IfAddress::address).toList()) {
            Optional<String> fixed = SourceWarnings.staticAddress(source, network);
            if (fixed.isPresent() && request.isPair()) {
                warnings.add(fixed.get());
            } else if (request.cloud().addressHook().isEmpty() && network.isUsedElsewhere(source)) {
                warnings.add(SourceWarnings.alreadyInUse(source));
            }
        }
        return List.copyOf(warnings);
    }

    public Optional<String> birdConfig() {
        return request.peering().map(peering -> BirdDraft.of(peering, placement.routerId.orElseThrow(), routedSources));
    }

    /**
     * Returns the addresses that Weir's systemd service must assign at startup, as {@code ADDRESS/BITS dev INTERFACE}.
     * Omits addresses that another program has assigned.
     *
     * @param added the addresses that the service has assigned so far; they stay in the result if still needed
     */
    public List<String> addressesToAdd(List<String> added) {
        return staticAddresses()
                .filter(own ->
                        isOnLink(own.address()) && (!network.hasAddress(own.address()) || added.contains(own.text())))
                .map(IfAddress::text)
                .toList();
    }

    /**
     * Returns the VIPs and source addresses that are neither configured on this host nor in one of its subnets. The
     * operator must add them, or route them to this host.
     */
    public List<String> missingAddresses() {
        return staticAddresses()
                .filter(own -> !isOnLink(own.address()) && !network.hasAddress(own.address()))
                .map(IfAddress::text)
                .toList();
    }

    /** Returns the addresses to configure statically. A VRRP pair has none, because keepalived adds its addresses. */
    private Stream<IfAddress> staticAddresses() {
        return request.isPair() ? Stream.empty() : placement.serviceAddresses().stream();
    }

    private boolean isOnLink(IpAddress address) {
        return network.addresses().stream().anyMatch(local -> local.network().contains(address));
    }

    /** Returns the {@code weir setup} options for the peer host. Omits interface names, which may differ there. */
    public Optional<String> peerOptions() {
        Stream<IpAddress> peers = Stream.concat(
                placement.localAddress.stream(), request.peers().stream().skip(1));
        return placement.localAddress.map(
                _ -> options(peers.toList()) + RoutedSources.placeholders(request.sourceNetworks()));
    }

    private String options(List<IpAddress> peers) {
        List<String> options = new ArrayList<>();
        request.vips().forEach(vip -> options.add("--vip " + vip));
        request.ports().forEach(port -> options.add("--port " + port));
        if (request.protocol() == Protocol.UDP) {
            options.add("--udp");
        }
        request.targets().stream().map(Setup::text).forEach(target -> options.add("--target " + target));
        request.gateways().forEach(gateway -> options.add("--gateway " + gateway));
        if (request.mode() != Mode.NAT) {
            options.add(request.mode() == Mode.DSR ? "--mode dsr" : "--mode full-nat");
        }
        if (request.isPair()) {
            request.sources().forEach(source -> options.add("--source-address " + source));
        }
        options.add("--name " + request.name());
        peers.forEach(peer -> options.add("--peer " + peer));
        request.peering().ifPresent(peering -> {
            peering.routers().forEach(router -> options.add("--bgp " + router));
            options.add("--as " + peering.as());
            peering.routerAs().ifPresent(as -> options.add("--router-as " + as));
        });
        if (request.unicast()) {
            options.add("--unicast");
        }
        request.cloud().addressHook().ifPresent(program -> options.add("--address-hook " + program));
        if (request.cloud().vmTimers()) {
            options.add("--vm-timers");
        }
        if (isShared) {
            options.add("--shared");
        }
        return String.join(" ", options);
    }

    /** The brackets of an IPv6 target need quotes, or the shell treats them as a glob. */
    private static String text(Endpoint target) {
        String text = target.hasPort() ? target.toString() : target.scopedAddress();
        return text.startsWith("[") ? "'" + text + "'" : text;
    }

    public SetupRequest request() {
        return request;
    }
}
