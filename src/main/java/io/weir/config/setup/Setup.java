package io.weir.config.setup;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The files for a wish, and what is left to do. */
public final class Setup {

    private final SetupRequest wish;
    private final InterfacePlacement place;
    private final Network network;
    private final boolean isShared;

    private Setup(SetupRequest wish, InterfacePlacement place, Network network, boolean isShared) {
        this.isShared = isShared;
        this.wish = wish;
        this.place = place;
        this.network = network;
    }

    /** @throws SetupException if the host does not tell enough, or has no place for it */
    public static Setup of(SetupRequest wish, Network network) {
        return new Setup(wish, InterfacePlacement.of(wish, network), network, false);
    }

    /** The same with revisions. */
    public Setup shared() {
        return new Setup(wish, place, network, true);
    }

    public String configuration() {
        return ConfigurationDraft.of(wish, place, isShared, options(place.nodes(wish)));
    }

    /** The file of a peer for this host. Only source addresses that stay with their host differ. */
    public String configuration(String ofPeer) {
        String own = ConfigurationDraft.ownSources(wish, place).strip();
        return own.isEmpty() ? ofPeer : ofPeer.replaceFirst(":source-addresses \\[[^]]*]", own);
    }

    /** The options that a file was written with, which name all nodes as peers. Empty for a file that was written by hand. */
    public static Optional<List<String>> optionsIn(String configuration) {
        return configuration
                .lines()
                .map(String::strip)
                .filter(line -> line.startsWith(ConfigurationDraft.OPTIONS))
                .findFirst()
                .map(line -> List.of(line.substring(ConfigurationDraft.OPTIONS.length())
                        .replace("'", "")
                        .split(" ")));
    }

    /** Empty unless it is for a pair. */
    public Optional<String> keepalived() {
        return wish.peer().filter(_ -> wish.isPair()).map(_ -> KeepalivedDraft.of(wish, place, network, isShared));
    }

    /** Empty without routers. */
    public Optional<String> bird() {
        return wish.peering()
                .map(peering -> BirdDraft.of(peering, place.routerId().orElseThrow()));
    }

    /**
     * The VIPs and source addresses that the service must add to this host at each start, as {@code ADDRESS/BITS dev INTERFACE}. They
     * are in one of its networks, and nothing else configures them.
     *
     * @param added the addresses that the service already adds because of an earlier setup
     */
    public List<String> addressesToAdd(List<String> added) {
        return ownAddresses()
                .filter(address -> isOnLink(address.getKey()))
                .filter(address -> !isHeld(address.getKey()) || added.contains(withInterface(address)))
                .map(Setup::withInterface)
                .toList();
    }

    /** The missing addresses outside this host's networks. The host needs them only if they are not routed to it. */
    public List<String> missingAddresses() {
        return ownAddresses()
                .filter(address -> !isOnLink(address.getKey()) && !isHeld(address.getKey()))
                .map(Setup::withInterface)
                .toList();
    }

    /** The addresses that a single node needs, with their interfaces. A pair has none, because keepalived moves its addresses. */
    private Stream<Map.Entry<IpAddress, String>> ownAddresses() {
        Map<IpAddress, String> wanted = new LinkedHashMap<>(wish.peering().isPresent() ? Map.of() : place.clients());
        place.sources().forEach((source, beside) -> wanted.put(source, beside.interfaceName()));
        return wanted.entrySet().stream().filter(_ -> !wish.isPair());
    }

    private boolean isHeld(IpAddress address) {
        return network.addresses().stream().anyMatch(held -> held.address().equals(address));
    }

    private boolean isOnLink(IpAddress address) {
        return network.addresses().stream().anyMatch(held -> held.network().contains(address));
    }

    private static String withInterface(Map.Entry<IpAddress, String> address) {
        return address.getKey() + "/" + address.getKey().family().bits() + " dev " + address.getValue();
    }

    /** The options that set up the peer in the same way. Its interfaces may have other names. */
    public Optional<String> optionsOfPeer() {
        return place.own()
                .map(own -> options(
                        Stream.concat(Stream.of(own), wish.peers().stream().skip(1))
                                .toList()));
    }

    private String options(List<IpAddress> peers) {
        List<String> options = new ArrayList<>();
        wish.vips().forEach(vip -> options.add("--vip " + vip));
        wish.ports().forEach(port -> options.add("--port " + port));
        if (wish.protocol() == Protocol.UDP) {
            options.add("--udp");
        }
        wish.targets().stream().map(Setup::text).forEach(target -> options.add("--target " + target));
        wish.gateways().forEach(gateway -> options.add("--gateway " + gateway));
        if (wish.mode() != Mode.NAT) {
            options.add(wish.mode() == Mode.DSR ? "--mode dsr" : "--mode full-nat");
        }
        wish.sources().stream().filter(_ -> wish.isPair()).forEach(source -> options.add("--source-address " + source));
        options.add("--name " + wish.name());
        peers.forEach(peer -> options.add("--peer " + peer));
        wish.peering().ifPresent(peering -> {
            peering.routers().forEach(router -> options.add("--bgp " + router));
            options.add("--as " + peering.as());
            peering.routerAs().ifPresent(as -> options.add("--router-as " + as));
        });
        if (wish.unicast()) {
            options.add("--unicast");
        }
        if (isShared) {
            options.add("--shared");
        }
        return String.join(" ", options);
    }

    /** As a word of a shell, which takes brackets for a pattern. */
    private static String text(Endpoint target) {
        String text = target.hasPort() ? target.toString() : target.scopedAddress();
        return text.startsWith("[") ? "'" + text + "'" : text;
    }

    /** The peer's own address, as commands take it. */
    public Optional<IpAddress> peer() {
        return wish.peer();
    }
}
