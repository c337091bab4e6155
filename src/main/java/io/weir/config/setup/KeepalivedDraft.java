package io.weir.config.setup;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates {@code keepalived.conf} for two load balancers that fail over by VRRP. Everything before the VRRP instances
 * is copied from the example in the manual.
 */
final class KeepalivedDraft {

    private static final String EXAMPLE = "/io/weir/config/setup/keepalived-lb-1.conf";

    private static final String FOLLOWER = """
            # Moves the addresses that revisions add, together with the addresses in this file. The script never fails.
            vrrp_script weir_vips {
                script %s
                interval 1
                timeout 30
            }

            """;

    private KeepalivedDraft() {}

    static String of(SetupRequest request, InterfacePlacement place, Network network, boolean isShared) {
        String hostName = word(network.hostName());
        IpAddress peer = request.peer().orElseThrow();
        IpAddress own = place.own().orElseThrow();
        // Give the two hosts different VRRP priorities, so that one wins the election if both start together.
        int priority = own.compareTo(peer) < 0 ? 254 : 253;
        Map<IpAddress, Place> vips = new LinkedHashMap<>();
        place.clients()
                .forEach((vip, name) ->
                        vips.put(vip, new Place(name, vip.family().bits())));
        place.sources()
                .forEach((source, placement) -> vips.put(
                        source,
                        new Place(placement.interfaceName(), source.family().bits())));
        Map<IpAddress, Place> gateways = new LinkedHashMap<>();
        place.gateways()
                .forEach((gateway, placement) -> gateways.put(
                        gateway,
                        new Place(placement.interfaceName(), placement.network().prefixLength())));
        int clients = number(request.vips().getFirst());

        Optional<Unicast> unicast = network.addresses().stream()
                .filter(held -> request.unicast() && held.address().equals(own))
                .findFirst()
                .map(held -> new Unicast(held.interfaceName(), own, peer));
        String example = example();
        String head = "# keepalived on " + hostName + ", written by `weir setup`.\n\n"
                + example.substring(example.indexOf("global_defs"), example.indexOf("vrrp_instance "))
                        .replace("router_id lb-1", "router_id " + hostName);
        String command = Stream.concat(vips.keySet().stream(), gateways.keySet().stream())
                .map(IpAddress::toString)
                .collect(Collectors.joining(" ", "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ", "'\""));
        // The VRRP sync group normally tracks the health script weir_ready. Without gateway addresses, there is only
        // one VRRP instance and so no sync group. In that case, the instance itself must track the script.
        String tracked = (gateways.isEmpty() ? "        weir_ready\n" : "") + (isShared ? "        weir_vips\n" : "");
        String interval = request.cloud().hasVmTimers() ? "1" : "0.05";
        String plain = instance("clients", clients, priority, interval, vips, unicast);
        String first = (isShared ? FOLLOWER.formatted(command) : "") + plain.substring(0, plain.lastIndexOf('}'))
                + Stream.of("master", "backup", "fault", "stop")
                        .filter(_ -> isShared)
                        .map(state -> "    notify_" + state + " " + command + "\n")
                        .collect(Collectors.joining())
                + (tracked.isEmpty() ? "" : "    track_script {\n" + tracked + "    }\n") + "}\n";
        if (gateways.isEmpty()) {
            return head.substring(0, head.lastIndexOf("\n\n", head.indexOf("vrrp_sync_group")) + 2) + first;
        }
        int backends = number(gateways.keySet().iterator().next());
        return head
                + first
                + "\n# The backends' default gateway. Replies must return through the node that forwards the connection.\n"
                + instance(
                        "backends",
                        backends == clients ? backends % 255 + 1 : backends,
                        priority,
                        interval,
                        gateways,
                        unicast);
    }

    /** The interface and prefix length with which keepalived adds an address. */
    private record Place(String interfaceName, int prefixLength) {}

    /** The settings for unicast VRRP. Only one address of the peer is known, so all VRRP instances use it. */
    private record Unicast(String interfaceName, IpAddress own, IpAddress peer) {

        String lines() {
            return "    unicast_src_ip " + own + "\n    unicast_peer {\n        " + peer + "\n    }\n";
        }
    }

    /** Makes a host name safe for keepalived, which splits words at blanks and starts comments at # and !. */
    private static String word(String hostName) {
        String word = hostName.replaceAll("[^A-Za-z0-9._-]+", "-");
        return word.isEmpty() ? "weir" : word;
    }

    /** Derives the VRRP router ID from an address, so that both hosts agree and other VRRP pairs rarely collide. */
    private static int number(IpAddress address) {
        int last = address.bytes()[address.bytes().length - 1] & 0xff;
        return last == 0 ? 1 : last;
    }

    /** Formats a VRRP instance. Addresses outside the instance's address family go into virtual_ipaddress_excluded. */
    private static String instance(
            String name,
            int number,
            int priority,
            String interval,
            Map<IpAddress, Place> addresses,
            Optional<Unicast> unicast) {
        Family family = unicast.map(way -> way.peer().family())
                .or(() -> addresses.keySet().stream().map(IpAddress::family).min(Family::compareTo))
                .orElseThrow();
        String home = addresses.entrySet().stream()
                .filter(address -> address.getKey().family() == family)
                .findFirst()
                .orElseThrow()
                .getValue()
                .interfaceName();
        String others = list(addresses, address -> address.family() != family);
        return """
                vrrp_instance %s {
                    state BACKUP
                    nopreempt
                    interface %s
                    virtual_router_id %d
                    priority %d
                    advert_int %s
                %s    virtual_ipaddress {
                %s
                    }
                %s}
                """.formatted(
                        name,
                        unicast.map(Unicast::interfaceName).orElse(home),
                        number,
                        priority,
                        interval,
                        unicast.map(Unicast::lines).orElse(""),
                        list(addresses, address -> address.family() == family),
                        others.isEmpty() ? "" : "    virtual_ipaddress_excluded {\n" + others + "\n    }\n");
    }

    private static String list(Map<IpAddress, Place> addresses, Predicate<IpAddress> wanted) {
        return addresses.entrySet().stream()
                .filter(address -> wanted.test(address.getKey()))
                .map(address -> "        " + address.getKey() + "/"
                        + address.getValue().prefixLength() + " dev "
                        + address.getValue().interfaceName())
                .collect(Collectors.joining("\n"));
    }

    private static String example() {
        try (InputStream example =
                Objects.requireNonNull(KeepalivedDraft.class.getResourceAsStream(EXAMPLE), EXAMPLE)) {
            return new String(example.readAllBytes(), StandardCharsets.UTF_8);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
