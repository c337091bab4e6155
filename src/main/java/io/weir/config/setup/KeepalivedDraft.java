package io.weir.config.setup;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates {@code keepalived.conf} for two load balancers that fail over by VRRP. Everything before the VRRP instances
 * is copied from the example in the manual.
 */
record KeepalivedDraft(int priority, String interval, Optional<Unicast> unicast) {

    private static final String EXAMPLE = "/io/weir/config/setup/keepalived-lb-1.conf";

    private static final String FOLLOWER = """
            # Moves the addresses that revisions add, together with the addresses in this file. The script never fails.
            vrrp_script weir_vips {
                script %s
                interval 1
                timeout 30
            }

            """;

    static String of(SetupRequest request, InterfacePlacement place, Network network, boolean isShared) {
        String hostName = word(network.hostName());
        IpAddress peer = request.peer().orElseThrow();
        IpAddress own = place.own.orElseThrow();
        // Give the two hosts different VRRP priorities, so that one wins the election if both start together.
        int priority = own.compareTo(peer) < 0 ? 254 : 253;
        List<Address> vips = new ArrayList<>();
        place.clients.forEach(
                (vip, name) -> vips.add(new Address(vip, vip.family().bits(), name)));
        place.sources.forEach((ip, held) -> vips.add(new Address(ip, ip.family().bits(), held.interfaceName())));
        List<Address> gateways = new ArrayList<>();
        place.gateways.forEach(
                (ip, held) -> gateways.add(new Address(ip, held.network().prefixLength(), held.interfaceName())));
        int clients = routerId(request.vips().getFirst());

        Optional<Unicast> unicast = network.find(own)
                .filter(_ -> request.unicast())
                .map(held -> new Unicast(held.interfaceName(), own, peer));
        String example = example();
        String head = "# keepalived on " + hostName + ", written by `weir setup`.\n\n"
                + example.substring(example.indexOf("global_defs"), example.indexOf("vrrp_instance "))
                        .replace("router_id lb-1", "router_id " + hostName);
        String command = Stream.concat(vips.stream(), gateways.stream())
                .map(address -> address.ip().toString())
                .collect(Collectors.joining(" ", "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ", "'\""));
        // The VRRP sync group normally tracks the health script weir_ready. Without gateway addresses, there is only
        // one VRRP instance and so no sync group. In that case, the instance itself must track the script.
        String tracked = (gateways.isEmpty() ? "        weir_ready\n" : "") + (isShared ? "        weir_vips\n" : "");
        KeepalivedDraft draft = new KeepalivedDraft(priority, request.cloud().hasVmTimers() ? "1" : "0.05", unicast);
        String plain = draft.instance("clients", clients, vips);
        String first = (isShared ? FOLLOWER.formatted(command) : "") + plain.substring(0, plain.lastIndexOf('}'))
                + Stream.of("master", "backup", "fault", "stop")
                        .filter(_ -> isShared)
                        .map(state -> "    notify_" + state + " " + command + "\n")
                        .collect(Collectors.joining())
                + (tracked.isEmpty() ? "" : "    track_script {\n" + tracked + "    }\n") + "}\n";
        if (gateways.isEmpty()) {
            return head.substring(0, head.lastIndexOf("\n\n", head.indexOf("vrrp_sync_group")) + 2) + first;
        }
        int backends = routerId(gateways.getFirst().ip());
        return head
                + first
                + "\n# The backends' default gateway. Replies must return through the node that forwards the connection.\n"
                + draft.instance("backends", backends == clients ? backends % 255 + 1 : backends, gateways);
    }

    /** An address that keepalived adds to an interface. */
    private record Address(IpAddress ip, int prefixLength, String interfaceName) {}

    /** The settings for unicast VRRP. Only one address of the peer is known, so all VRRP instances use it. */
    record Unicast(String interfaceName, IpAddress own, IpAddress peer) {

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
    private static int routerId(IpAddress address) {
        int last = address.bytes()[address.bytes().length - 1] & 0xff;
        return last == 0 ? 1 : last;
    }

    /** Formats a VRRP instance. Addresses outside the instance's address family go into virtual_ipaddress_excluded. */
    private String instance(String name, int routerId, List<Address> addresses) {
        Family family = unicast.map(way -> way.peer().family())
                .or(() ->
                        addresses.stream().map(address -> address.ip().family()).min(Family::compareTo))
                .orElseThrow();
        String home = addresses.stream()
                .filter(address -> address.ip().family() == family)
                .findFirst()
                .orElseThrow()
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
                        routerId,
                        priority,
                        interval,
                        unicast.map(Unicast::lines).orElse(""),
                        list(addresses, address -> address.family() == family),
                        others.isEmpty() ? "" : "    virtual_ipaddress_excluded {\n" + others + "\n    }\n");
    }

    private static String list(List<Address> addresses, Predicate<IpAddress> wanted) {
        return addresses.stream()
                .filter(address -> wanted.test(address.ip()))
                .map(one -> "        " + one.ip() + "/" + one.prefixLength() + " dev " + one.interfaceName())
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
