package io.weir.setup;

import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The files for a wish, and what is left to do. */
public final class Setup {

    private final Wish wish;
    private final Placement place;
    private final Network network;

    private Setup(Wish wish, Placement place, Network network) {
        this.wish = wish;
        this.place = place;
        this.network = network;
    }

    /** @throws SetupException if the host does not tell enough, or has no place for it */
    public static Setup of(Wish wish, Network network) {
        return new Setup(wish, Placement.of(wish, network), network);
    }

    public String configuration() {
        return ConfigurationDraft.of(wish, place);
    }

    /** Empty unless it is for a pair. */
    public Optional<String> keepalived() {
        return wish.peer().filter(_ -> wish.isPair()).map(_ -> KeepalivedDraft.of(wish, place, network));
    }

    /** Empty without routers. */
    public Optional<String> bird() {
        return wish.peering()
                .map(peering -> BirdDraft.of(peering, place.routerId().orElseThrow()));
    }

    /** The VIPs and source addresses that this host lacks and nobody gives it. */
    public List<String> missingAddresses() {
        Map<IpAddress, String> wanted = new LinkedHashMap<>(wish.peering().isPresent() ? Map.of() : place.clients());
        place.sources().forEach((source, beside) -> wanted.put(source, beside.interfaceName()));
        network.addresses().forEach(held -> wanted.remove(held.address()));
        return wanted.entrySet().stream()
                .filter(_ -> !wish.isPair())
                .map(address ->
                        address.getKey() + "/" + address.getKey().family().bits() + " dev " + address.getValue())
                .toList();
    }

    /** The options that set up the peer in the same way. Its interfaces may have other names. */
    public Optional<String> optionsOfPeer() {
        return place.own().map(own -> {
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
            wish.sources().stream()
                    .filter(_ -> wish.isPair())
                    .forEach(source -> options.add("--source-address " + source));
            options.add("--name " + wish.name());
            options.add("--peer " + own);
            wish.peering().ifPresent(peering -> {
                peering.morePeers().forEach(peer -> options.add("--peer " + peer));
                peering.routers().forEach(router -> options.add("--bgp " + router));
                options.add("--as " + peering.as());
                peering.routerAs().ifPresent(as -> options.add("--router-as " + as));
            });
            if (wish.unicast()) {
                options.add("--unicast");
            }
            return String.join(" ", options);
        });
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
