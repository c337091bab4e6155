package io.weir.config.setup;

import io.weir.config.setup.Network.IfAddress;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Generates {@code keepalived.conf} for two load balancers that fail over by VRRP. Everything before the VRRP instances
 * is copied from the example in the manual.
 */
record KeepalivedDraft(SetupRequest request, InterfacePlacement layout, Network network) {

    private static final String EXAMPLE = "/io/weir/config/setup/keepalived-lb-1.conf";

    private static final String VIPS_SCRIPT = """
            # Moves the addresses that revisions add, together with the addresses in this file. The script never fails.
            vrrp_script weir_vips {
                script %s
                interval 1
                timeout 30
            }

            """;

    String text(boolean isShared) {
        String hostName = sanitize(network.hostName());
        List<IfAddress> vips = layout.serviceAddresses();
        List<IfAddress> gateways = layout.gateways;
        int clientId = routerId(request.vips().getFirst());
        String example = example();
        String head = "# keepalived on " + hostName + ", written by `weir setup`.\n\n"
                + example.substring(example.indexOf("global_defs"), example.indexOf("vrrp_instance "))
                        .replace("router_id lb-1", "router_id " + hostName);
        String command = Stream.concat(vips.stream(), gateways.stream())
                .map(entry -> entry.address().toString())
                .collect(Collectors.joining(" ", "\"/usr/bin/bash -c '/usr/libexec/keepalived/weir-vips ", "'\""));
        // keepalived must track the readiness script. Add it to the VRRP instance, unless a sync group tracks it.
        String tracked = (gateways.isEmpty() ? "        weir_ready\n" : "") + (isShared ? "        weir_vips\n" : "");
        String notify = Stream.of("master", "backup", "fault", "stop")
                .map(state -> "    notify_" + state + " " + command + "\n")
                .collect(Collectors.joining());
        String scripts = (isShared ? notify : "") + block("track_script", tracked);
        String first = (isShared ? VIPS_SCRIPT.formatted(command) : "") + instance("clients", clientId, vips, scripts);
        if (gateways.isEmpty()) {
            return head.substring(0, head.lastIndexOf("\n\n", head.indexOf("vrrp_sync_group")) + 2) + first;
        }
        int backendId = routerId(gateways.getFirst().address());
        return head
                + first
                + "\n# The backends' default gateway. Replies must return through the node that forwards the connection.\n"
                + instance("backends", backendId == clientId ? backendId % 255 + 1 : backendId, gateways, "");
    }

    /** Makes a host name safe for keepalived, which splits words at blanks and starts comments at # and !. */
    private static String sanitize(String hostName) {
        String safe = hostName.replaceAll("[^A-Za-z0-9._-]+", "-");
        return safe.isEmpty() ? "weir" : safe;
    }

    /** Derives the VRRP router ID from an address, so that both hosts agree and other VRRP pairs rarely collide. */
    private static int routerId(IpAddress address) {
        return Math.max(1, (int) address.low() & 0xff);
    }

    private String instance(String name, int routerId, List<IfAddress> addresses, String scripts) {
        IpAddress local = layout.localAddress.orElseThrow();
        IpAddress peer = request.peer().orElseThrow();
        IfAddress first = addresses.stream()
                .filter(entry -> entry.address().family() == Family.V4)
                .findFirst()
                .orElse(addresses.getFirst());
        // Unicast VRRP adverts must leave through the interface that leads to the peer's address.
        IfAddress sender = request.unicast() ? network.find(local).orElseThrow() : first;
        Predicate<IfAddress> isOfFamily =
                entry -> entry.address().family() == sender.address().family();
        String unicast = "    unicast_src_ip " + local + "\n" + block("unicast_peer", "        " + peer + "\n");
        String blocks = (request.unicast() ? unicast : "")
                + block("virtual_ipaddress", lines(addresses, isOfFamily))
                + block("virtual_ipaddress_excluded", lines(addresses, isOfFamily.negate()));
        // Give the two hosts different VRRP priorities, so that one wins the election if both start together.
        int priority = local.compareTo(peer) < 0 ? 254 : 253;
        String interval = request.cloud().hasVmTimers() ? "1" : "0.05";
        return """
                vrrp_instance %s {
                    state BACKUP
                    nopreempt
                    interface %s
                    virtual_router_id %d
                    priority %d
                    advert_int %s
                %s}
                """.formatted(name, sender.interfaceName(), routerId, priority, interval, blocks + scripts);
    }

    private static String block(String keyword, String lines) {
        return lines.isEmpty() ? "" : "    " + keyword + " {\n" + lines + "    }\n";
    }

    private static String lines(List<IfAddress> addresses, Predicate<IfAddress> filter) {
        return addresses.stream()
                .filter(filter)
                .map(entry -> "        " + entry.text() + "\n")
                .collect(Collectors.joining());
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
