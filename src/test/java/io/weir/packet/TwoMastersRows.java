// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.LOCAL_TARGET;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.SettingsTable;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.stats.Reason;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Test cases for ARP and neighbour discovery when two hosts claim the same IP address, as two VRRP masters do. The
 * disputed address is this host's own address, {@link Role#LOCAL_TARGET}.
 */
final class TwoMastersRows {

    private static final Mac OTHER_MASTER = THIRD_TARGET.mac();
    private static final Mac OWN_MAC = Side.CLIENTS.mac();

    private static final int SOLICITATION = 135;
    private static final int ADVERTISEMENT = 136;
    private static final int OVERRIDE = 1 << 29;

    private TwoMastersRows() {}

    static List<Row> all() {
        return Stream.of(
                        List.of(withoutOverride(), insideIpv4()),
                        rowsWithDrops(
                                "after another master's announcement, each neighbour's request is left to it", link -> {
                                    link.expectPassed(link.request(TARGET));
                                    link.expectPassed(link.announcement(OTHER_MASTER));
                                    link.expectDropped(link.request(TARGET));
                                    link.expectDropped(link.request(OTHER_TARGET));
                                }),
                        rowsWithDrops("a retry after a second shows that the other master has failed", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectDropped(link.request(TARGET));
                            link.ageAnnouncements(1);
                            link.expectPassed(link.request(TARGET));
                            link.expectPassed(link.request(OTHER_TARGET));
                        }),
                        rowsWithDrops("two requests in quick succession are both left to the other master", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.ageAnnouncements(5);
                            link.expectDropped(link.request(TARGET));
                            link.expectDropped(link.request(TARGET));
                            link.expectDropped(link.request(OTHER_TARGET));
                        }),
                        rowsWithDrops("frequent requests are answered half a second after the first one", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectDropped(link.request(TARGET));
                            link.ageAnnouncements(0.3);
                            link.expectDropped(link.request(TARGET));
                            link.ageAnnouncements(0.3);
                            link.expectPassed(link.request(TARGET));
                        }),
                        rowsWithDrops("a request after a new announcement does not count as a retry", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectDropped(link.request(TARGET));
                            link.ageAnnouncements(1);
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectDropped(link.request(TARGET));
                        }),
                        rowsWithDrops("this host answers requests again after its own announcement", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectDropped(link.request(TARGET));
                            link.transmit(link.announcement(OWN_MAC));
                            link.expectPassed(link.request(OTHER_TARGET));
                        }),
                        rowsWithDrops("a request that this host sends does not count as an announcement", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.transmit(link.request(TARGET));
                            link.expectDropped(link.request(TARGET));
                        }),
                        rowsWithDrops("an announcement affects no unicast request, and no other interface", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectPassed(link.message(false, OWN_MAC, TARGET.mac(), TARGET, LOCAL_TARGET));
                            new Link(link.script, Side.SERVERS).expectPassed(link.request(TARGET));
                            link.expectDropped(link.request(TARGET));
                        }),
                        rowsWithDrops("a probe for a duplicate address is always answered", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectPassed(link.probe(TARGET));
                            link.expectDropped(link.request(TARGET));
                        }),
                        rowsWithDrops("another master's announcement counts for a minute", link -> {
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.ageAnnouncements(50);
                            link.expectDropped(link.request(TARGET));
                            link.ageAnnouncements(11);
                            link.expectPassed(link.request(OTHER_TARGET));
                        }),
                        rowsWithoutDrops("this host's announcement does not count on its other interfaces", link -> {
                            Link other = new Link(link.script, Side.SERVERS);
                            link.transmit(link.announcement(OWN_MAC));
                            other.expectPassed(link.announcement(OWN_MAC));
                            other.expectPassed(link.request(TARGET));
                        }),
                        rowsWithoutDrops(
                                "an announcement from an interface without Weir is not another master's", link -> {
                                    link.expectPassed(link.announcement(Mac.UNATTACHED));
                                    link.expectPassed(link.request(TARGET));
                                }),
                        rowsWithoutDrops(
                                "requests are answered after an announcement from a shared virtual MAC", link -> {
                                    link.expectPassed(link.announcement(OWN_MAC));
                                    link.expectPassed(link.request(TARGET));
                                }),
                        rowsWithoutDrops("a unicast reply does not count as an announcement", link -> {
                            link.expectPassed(link.message(true, OWN_MAC, OTHER_MASTER, LOCAL_TARGET, LOCAL_TARGET));
                            link.expectPassed(link.request(TARGET));
                        }),
                        rowsWithoutDrops("requests for the addresses of other hosts pass", link -> {
                            link.expectPassed(link.message(true, link.allHostsMac(), OTHER_MASTER, TARGET, TARGET));
                            link.expectPassed(
                                    link.message(false, link.allHostsMac(), OTHER_TARGET.mac(), OTHER_TARGET, TARGET));
                        }),
                        rowsWithoutDrops("a node that does not replicate connections passes every request", link -> {
                            link.setClustered(false);
                            link.expectPassed(link.announcement(OTHER_MASTER));
                            link.expectPassed(link.request(TARGET));
                        }))
                .flatMap(List::stream)
                .toList();
    }

    private static Row withoutOverride() {
        return ignoredPacketRow(
                "an advertisement without the Override flag does not count as an announcement",
                link -> link.discovery(ADVERTISEMENT, 0, LOCAL_TARGET, LOCAL_TARGET));
    }

    private static Row insideIpv4() {
        Transport advertisement = new Transport.Icmp(
                Family.V6,
                ADVERTISEMENT,
                0,
                OVERRIDE,
                LOCAL_TARGET.address(Family.V6).bytes());
        return ignoredPacketRow(
                "an advertisement in an IPv4 packet does not count as an announcement",
                _ -> Packet.between(Family.V4, THIRD_TARGET, LOCAL_TARGET, advertisement)
                        .withTtl(255));
    }

    /** Builds a test case: Weir must not mistake the packet for an announcement from a second VRRP master. */
    private static Row ignoredPacketRow(String description, Function<Link, Packet> packet) {
        return rows(description, link -> {
                    link.expectPassed(packet.apply(link)
                            .with(link.allHostsMac(), OTHER_MASTER)
                            .frame());
                    // Weir must not mistake the packet above for another VRRP master's announcement. If it did, it
                    // would drop this neighbour solicitation.
                    link.expectPassed(link.request(TARGET));
                })
                .stream()
                .filter(row -> row.families().contains(Family.V6))
                .findAny()
                .orElseThrow();
    }

    private static List<Row> rowsWithDrops(String description, Consumer<Link> steps) {
        return rows(description, steps, Reason.OTHER_MASTER);
    }

    private static List<Row> rowsWithoutDrops(String description, Consumer<Link> steps) {
        return rows(description, steps);
    }

    /**
     * Returns a separate test case for each address family, because the data path counts different reason codes for ARP
     * and for ICMPv6.
     */
    private static List<Row> rows(String description, Consumer<Link> steps, Reason... dropReasons) {
        return Stream.of(Family.values())
                .map(family -> Row.of(
                                description + (family == Family.V4 ? " (ARP)" : " (neighbour discovery)"), script -> {
                                    DataPathTables.deleteAll(
                                            script.path().objects().map(MapShape.ANNOUNCEMENTS));
                                    Link link = new Link(script, Side.CLIENTS);
                                    link.setClustered(true);
                                    steps.accept(link);
                                })
                        .in(family)
                        .counting(passedReason(family), dropReasons))
                .toList();
    }

    static Reason passedReason(Family family) {
        return family == Family.V4 ? Reason.NOT_IP : Reason.PROTOCOL;
    }

    /** Builds and injects the ARP or neighbour discovery messages of one interface. */
    record Link(PacketScript script, Side side) {

        void setClustered(boolean clustered) {
            try (SettingsTable settings =
                    new SettingsTable(script.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(clustered);
            }
        }

        void ageAnnouncements(double seconds) {
            BpfMap map = script.path().objects().map(MapShape.ANNOUNCEMENTS);
            map.forEach((key, time) -> map.put(key, BpfMap.word(time.get(JAVA_INT, 0) - (int) (seconds * Setup.HZ))));
        }

        void expectPassed(byte[] frame) {
            script.injectAt(script.hook(), side, frame).withWrongChecksums().passed(passedReason(script.family()));
        }

        void expectDropped(byte[] frame) {
            script.injectAt(script.hook(), side, frame).dropped(Reason.OTHER_MASTER);
        }

        void transmit(byte[] frame) {
            script.injectAt(Hook.EGRESS, side, frame).withWrongChecksums().passed(passedReason(script.family()));
        }

        Mac allHostsMac() {
            return new Mac(script.isV4() ? 0xffff_ffff_ffffL : 0x3333_0000_0001L);
        }

        byte[] request(Role neighbour) {
            return message(false, allHostsMac(), neighbour.mac(), neighbour, LOCAL_TARGET);
        }

        /** Returns an ARP probe or a neighbour solicitation with an unspecified source address. */
        byte[] probe(Role neighbour) {
            if (script.isV4()) {
                return ByteBuffer.wrap(request(neighbour)).putInt(28, 0).array();
            }
            return discovery(SOLICITATION, 0, neighbour, LOCAL_TARGET)
                    .withSource(IpAddress.parse("::"), 0)
                    .with(allHostsMac(), neighbour.mac())
                    .frame();
        }

        byte[] announcement(Mac from) {
            return message(true, allHostsMac(), from, LOCAL_TARGET, LOCAL_TARGET);
        }

        /**
         * Builds an ARP or neighbour discovery message. A request asks for the MAC address of {@code subject}, and an
         * answer supplies it.
         */
        byte[] message(boolean isReply, Mac to, Mac from, Role sender, Role subject) {
            if (script.isV4()) {
                return ByteBuffer.allocate(42)
                        .put(to.bytes())
                        .put(from.bytes())
                        .put(new byte[] {0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, (byte) (isReply ? 2 : 1)})
                        .put(from.bytes())
                        .put(sender.address(Family.V4).bytes())
                        .put(Mac.NONE.bytes())
                        .put(subject.address(Family.V4).bytes())
                        .array();
            }
            return discovery(isReply ? ADVERTISEMENT : SOLICITATION, isReply ? OVERRIDE : 0, sender, subject)
                    .with(to, from)
                    .frame();
        }

        Packet discovery(int type, int flags, Role sender, Role subject) {
            Transport icmp = new Transport.Icmp(
                    Family.V6, type, 0, flags, subject.address(Family.V6).bytes());
            return Packet.between(Family.V6, sender, subject, icmp)
                    .withDestination(IpAddress.parse("ff02::1"), 0)
                    .withTtl(255);
        }
    }
}
