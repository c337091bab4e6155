// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.NON_VIP;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.TARGET;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.MapShape;
import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress.Family;
import io.weir.packet.Counters.Count;
import io.weir.packet.TwoMastersRows.Link;
import io.weir.stats.Reason;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Test cases for a listener with {@code :address :local}, and an address that user space has not reported to the data
 * path. That address is {@link Role#NON_VIP}.
 */
final class AnnouncedAddressRows {

    private static final Mac OWN_MAC = Side.CLIENTS.mac();

    private AnnouncedAddressRows() {}

    static List<Row> all() {
        return Stream.of(Family.values())
                .flatMap(family -> Stream.of(
                        row(family, "serves an address that is local when this host announces it", link -> {
                            PacketScript script = link.script();
                            script.path().withLocalAddress(NON_VIP.address(family), () -> {
                                link.transmit(announcement(link, OWN_MAC));
                                forgetAnnouncements(script);
                                expectServed(script, CLIENT);
                            });
                        }),
                        served(family, "after its announcement", link -> link.transmit(announcement(link, OWN_MAC))),
                        served(
                                family,
                                "after a reply to a neighbour",
                                link -> link.transmit(link.message(true, CLIENT.mac(), OWN_MAC, NON_VIP, NON_VIP))),
                        ignored(family, "that this host has announced, but only routes", link -> {
                            link.transmit(announcement(link, OWN_MAC));
                            expectIgnored(link.script());
                        }),
                        unannounced(
                                family,
                                "that this host has only asked for",
                                link -> link.transmit(
                                        link.message(false, link.allHostsMac(), OWN_MAC, LOCAL_TARGET, NON_VIP))),
                        unannounced(
                                family,
                                "whose announcement this host has only bridged",
                                link -> link.transmit(announcement(link, CLIENT.mac()))),
                        unannounced(
                                        family,
                                        "whose announcement this host has only received",
                                        link -> link.expectPassed(announcement(link, OWN_MAC)))
                                .counting(Reason.NOT_SERVICE, TwoMastersRows.passedReason(family))))
                .toList();
    }

    private static Row served(Family family, String when, Consumer<Link> announce) {
        return row(family, "serves an address that becomes local " + when, link -> {
            PacketScript script = link.script();
            announce.accept(link);
            script.path().withLocalAddress(NON_VIP.address(family), () -> {
                expectServed(script, CLIENT);
                // The address is now stored, so later connections do not need the announcement.
                forgetAnnouncements(script);
                expectServed(script, OTHER_CLIENT);
            });
        });
    }

    /** A route lookup cannot tell the local address in these test cases from an address without a route. */
    private static Row unannounced(Family family, String address, Consumer<Link> sendFrame) {
        return ignored(family, address, link -> {
            sendFrame.accept(link);
            link.script().path().withLocalAddress(NON_VIP.address(family), () -> expectIgnored(link.script()));
        });
    }

    private static Row ignored(Family family, String address, Consumer<Link> steps) {
        return row(family, "ignores an address " + address, steps).counting(Reason.NOT_SERVICE);
    }

    private static Row row(Family family, String behavior, Consumer<Link> steps) {
        String protocol = family == Family.V4 ? " (ARP)" : " (neighbour discovery)";
        return Row.of("a listener on local addresses " + behavior + protocol, script -> {
                    forgetAnnouncements(script);
                    script.setModes(Modes.of(Flag.LOCAL));
                    try {
                        steps.accept(new Link(script, Side.CLIENTS));
                    } finally {
                        forgetAddress(script);
                    }
                })
                .in(family);
    }

    private static byte[] announcement(Link link, Mac from) {
        return link.message(true, link.allHostsMac(), from, NON_VIP, NON_VIP);
    }

    private static void expectServed(PacketScript script, Role client) {
        Packet syn = script.syn(client, NON_VIP);
        script.fromClient(syn).counting(TARGET, Count.SYNS).sent(script.forwarded(syn, TARGET));
    }

    private static void expectIgnored(PacketScript script) {
        script.fromClient(script.syn(CLIENT, NON_VIP)).passed(Reason.NOT_SERVICE);
    }

    private static void forgetAnnouncements(PacketScript script) {
        DataPathTables.deleteAll(script.path().objects().map(MapShape.ANNOUNCEMENTS));
    }

    /** Removes the address that the data path may have learned, because all test cases share one data path. */
    private static void forgetAddress(PacketScript script) {
        BpfMap addresses = script.path().objects().map(MapShape.OWN_ADDRESSES);
        addresses.remove(Addresses.ownAddress(NON_VIP.address(script.family())));
    }
}
