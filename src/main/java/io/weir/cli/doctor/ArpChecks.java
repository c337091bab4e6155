// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.doctor;

import static io.weir.node.host.Finding.problem;

import io.weir.config.setup.Network;
import io.weir.linux.net.PacketTap;
import io.weir.model.IpAddress;
import io.weir.node.host.Finding;
import java.io.UncheckedIOException;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** Finds direct server return backends that answer ARP for the VIP. Their answers make clients bypass Weir. */
final class ArpChecks {

    private static final int ARP = 0x0806;
    private static final int REQUEST = 1;
    private static final int SENDER_MAC = 8;
    private static final int SENDER_ADDRESS = 14;
    private static final Duration TIMEOUT = Duration.ofMillis(200);

    private ArpChecks() {}

    /** Reports each backend whose MAC address also answers ARP for the VIP. */
    static List<Finding> examine(List<Backend> backends, Network network) {
        Map<List<Object>, Set<Long>> known = new HashMap<>();
        List<Finding> findings = new ArrayList<>();
        for (Backend backend : backends) {
            Optional<IpAddress> vip = backend.proxy()
                    .listen()
                    .address()
                    .filter(address -> address.family() == IpAddress.Family.V4
                            && backend.endpoint().address().family() == IpAddress.Family.V4
                            && backend.proxy().directReturn().isPresent());
            Optional<String> link = network.interfaceTo(backend.endpoint());
            if (vip.isEmpty() || link.isEmpty()) {
                continue;
            }
            Function<IpAddress, Set<Long>> owners =
                    address -> known.computeIfAbsent(List.of(link.get(), address), _ -> probe(link.get(), address));
            if (!owners.apply(vip.get()).isEmpty()
                    && !Collections.disjoint(
                            owners.apply(vip.get()),
                            owners.apply(backend.endpoint().address()))) {
                findings.add(problem(backend + " answers ARP for the VIP " + vip.get()
                        + ", so clients may bypass the load balancer: set net.ipv4.conf.all.arp_ignore=1 there, as 'weir backend "
                        + backend.proxy().name() + "' does"));
            }
        }
        return findings;
    }

    /**
     * Returns the MAC addresses of other hosts that claim an address. Sends an ARP probe, which has no sender address
     * and so changes no ARP cache (RFC 5227).
     */
    private static Set<Long> probe(String link, IpAddress address) {
        Set<Long> macs = new HashSet<>();
        try (PacketTap tap =
                new PacketTap(SENDER_ADDRESS, ByteBuffer.wrap(address.bytes()).getInt())) {
            NetworkInterface nic = NetworkInterface.getByName(link);
            if (nic == null || nic.getHardwareAddress() == null) {
                return macs;
            }
            ByteBuffer request = ByteBuffer.allocate(28)
                    .putInt(0x0001_0800)
                    .putShort((short) 0x0604)
                    .putShort((short) REQUEST);
            tap.broadcast(
                    nic.getIndex(),
                    ARP,
                    request.put(nic.getHardwareAddress())
                            .put(24, address.bytes())
                            .array());
            for (long end = System.nanoTime() + TIMEOUT.toNanos(); end - System.nanoTime() > 0; ) {
                tap.next(Duration.ofNanos(end - System.nanoTime()))
                        .ifPresent(answer -> macs.add(answer.head().getLong(SENDER_MAC) >>> 16));
            }
            return macs;
        } catch (SocketException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
