// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OWN_TARGET;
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
 * disputed address is this host's own address, {@link Role#OWN_TARGET}.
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
                        dropping(
                                "after another master's announcement, each neighbour's request is left to it", link -> {
                                    link.passes(link.request(TARGET));
                                    link.passes(link.announcement(OTHER_MASTER));
                                    link.drops(link.request(TARGET));
                                    link.drops(link.request(OTHER_TARGET));
                                }),
                        dropping("a retry after a second shows that the other master has failed", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.drops(link.request(TARGET));
                            link.ageAnnouncements(1);
                            link.passes(link.request(TARGET));
                            link.passes(link.request(OTHER_TARGET));
                        }),
                        dropping("two requests in quick succession are both left to the other master", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.ageAnnouncements(5);
                            link.drops(link.request(TARGET));
                            link.drops(link.request(TARGET));
                            link.drops(link.request(OTHER_TARGET));
                        }),
                        dropping("frequent requests are answered half a second after the first one", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.drops(link.request(TARGET));
                            link.ageAnnouncements(0.3);
                            link.drops(link.request(TARGET));
                            link.ageAnnouncements(0.3);
                            link.passes(link.request(TARGET));
                        }),
                        dropping("a request after a new announcement does not count as a retry", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.drops(link.request(TARGET));
                            link.ageAnnouncements(1);
                            link.passes(link.announcement(OTHER_MASTER));
                            link.drops(link.request(TARGET));
                        }),
                        dropping("this host answers requests again after its own announcement", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.drops(link.request(TARGET));
                            link.sends(link.announcement(OWN_MAC));
                            link.passes(link.request(OTHER_TARGET));
                        }),
                        dropping("a request that this host sends does not count as an announcement", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.sends(link.request(TARGET));
                            link.drops(link.request(TARGET));
                        }),
                        dropping("an announcement affects no unicast request, and no other interface", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.passes(link.message(false, OWN_MAC, TARGET.mac(), TARGET, OWN_TARGET));
                            new Link(link.story, Side.SERVERS).passes(link.request(TARGET));
                            link.drops(link.request(TARGET));
                        }),
                        dropping("a probe for a duplicate address is always answered", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.passes(link.probe(TARGET));
                            link.drops(link.request(TARGET));
                        }),
                        dropping("another master's announcement counts for a minute", link -> {
                            link.passes(link.announcement(OTHER_MASTER));
                            link.ageAnnouncements(50);
                            link.drops(link.request(TARGET));
                            link.ageAnnouncements(11);
                            link.passes(link.request(OTHER_TARGET));
                        }),
                        passing("this host's announcement does not count on its other interfaces", link -> {
                            Link other = new Link(link.story, Side.SERVERS);
                            link.sends(link.announcement(OWN_MAC));
                            other.passes(link.announcement(OWN_MAC));
                            other.passes(link.request(TARGET));
                        }),
                        passing("an announcement from an interface without Weir is not another master's", link -> {
                            link.passes(link.announcement(Mac.UNATTACHED));
                            link.passes(link.request(TARGET));
                        }),
                        passing("requests are answered after an announcement from a shared virtual MAC", link -> {
                            link.passes(link.announcement(OWN_MAC));
                            link.passes(link.request(TARGET));
                        }),
                        passing("a unicast reply does not count as an announcement", link -> {
                            link.passes(link.message(true, OWN_MAC, OTHER_MASTER, OWN_TARGET, OWN_TARGET));
                            link.passes(link.request(TARGET));
                        }),
                        passing("requests for the addresses of other hosts pass", link -> {
                            link.passes(link.message(true, link.everyone(), OTHER_MASTER, TARGET, TARGET));
                            link.passes(link.message(false, link.everyone(), OTHER_TARGET.mac(), OTHER_TARGET, TARGET));
                        }),
                        passing("a node that does not replicate connections passes every request", link -> {
                            link.setClustered(false);
                            link.passes(link.announcement(OTHER_MASTER));
                            link.passes(link.request(TARGET));
                        }))
                .flatMap(List::stream)
                .toList();
    }

    private static Row withoutOverride() {
        return ignored(
                "an advertisement without the Override flag does not count as an announcement",
                link -> link.discovery(ADVERTISEMENT, 0, OWN_TARGET, OWN_TARGET));
    }

    private static Row insideIpv4() {
        Transport advertisement = new Transport.Icmp(
                Family.V6,
                ADVERTISEMENT,
                0,
                OVERRIDE,
                OWN_TARGET.address(Family.V6).bytes());
        return ignored(
                "an advertisement in an IPv4 packet does not count as an announcement",
                _ -> Packet.between(Family.V4, THIRD_TARGET, OWN_TARGET, advertisement)
                        .withHops(255));
    }

    /**
     * Builds a test case for a packet that resembles an address announcement, but must be ignored.
     *
     * <p>When another VRRP master really announces this host's address, the data path starts to drop neighbour
     * solicitations. So the test sends the packet, and then checks that a solicitation still passes.
     */
    private static Row ignored(String sentence, Function<Link, Packet> packet) {
        return rows(sentence, link -> {
                    link.passes(packet.apply(link)
                            .with(link.everyone(), OTHER_MASTER)
                            .frame());
                    link.passes(link.request(TARGET));
                })
                .stream()
                .filter(row -> row.families().contains(Family.V6))
                .findAny()
                .orElseThrow();
    }

    private static List<Row> dropping(String sentence, Consumer<Link> steps) {
        return rows(sentence, steps, Reason.OTHER_MASTER);
    }

    private static List<Row> passing(String sentence, Consumer<Link> steps) {
        return rows(sentence, steps);
    }

    /**
     * Returns a separate test case for each address family, because the data path counts different reason codes for ARP
     * and for ICMPv6.
     */
    private static List<Row> rows(String sentence, Consumer<Link> steps, Reason... drops) {
        return Stream.of(Family.values())
                .map(family -> Row.of(sentence + (family == Family.V4 ? " (ARP)" : " (neighbour discovery)"), story -> {
                            DataPathTables.deleteAll(story.path().objects().map(MapShape.ANNOUNCEMENTS));
                            Link link = new Link(story, Side.CLIENTS);
                            link.setClustered(true);
                            steps.accept(link);
                        })
                        .in(family)
                        .counting(passedReason(family), drops))
                .toList();
    }

    private static Reason passedReason(Family family) {
        return family == Family.V4 ? Reason.NOT_IP : Reason.PROTOCOL;
    }

    private record Link(Story story, Side side) {

        void setClustered(boolean clustered) {
            try (SettingsTable settings =
                    new SettingsTable(story.path().objects().map(MapShape.SETTINGS))) {
                settings.writeReplicates(clustered);
            }
        }

        void ageAnnouncements(double seconds) {
            BpfMap map = story.path().objects().map(MapShape.ANNOUNCEMENTS);
            map.forEach((key, time) -> map.put(key, BpfMap.word(time.get(JAVA_INT, 0) - (int) (seconds * Setup.HZ))));
        }

        void passes(byte[] frame) {
            story.at(story.hook(), side, frame).withWrongChecksums().passed(passedReason(story.family()));
        }

        void drops(byte[] frame) {
            story.at(story.hook(), side, frame).dropped(Reason.OTHER_MASTER);
        }

        void sends(byte[] frame) {
            story.at(Hook.EGRESS, side, frame).withWrongChecksums().passed(passedReason(story.family()));
        }

        Mac everyone() {
            return new Mac(story.v4() ? 0xffff_ffff_ffffL : 0x3333_0000_0001L);
        }

        byte[] request(Role neighbour) {
            return message(false, everyone(), neighbour.mac(), neighbour, OWN_TARGET);
        }

        /** Returns an ARP probe or a neighbour solicitation with an unspecified source address. */
        byte[] probe(Role neighbour) {
            if (story.v4()) {
                return ByteBuffer.wrap(request(neighbour)).putInt(28, 0).array();
            }
            return discovery(SOLICITATION, 0, neighbour, OWN_TARGET)
                    .outOf(IpAddress.parse("::"), 0)
                    .with(everyone(), neighbour.mac())
                    .frame();
        }

        byte[] announcement(Mac from) {
            return message(true, everyone(), from, OWN_TARGET, OWN_TARGET);
        }

        /**
         * Builds an ARP or neighbour discovery message. A request asks for the MAC address of {@code subject}, and an
         * answer supplies it.
         */
        byte[] message(boolean isAnswer, Mac to, Mac from, Role sender, Role subject) {
            if (story.v4()) {
                return ByteBuffer.allocate(42)
                        .put(to.bytes())
                        .put(from.bytes())
                        .put(new byte[] {0x08, 0x06, 0, 1, 0x08, 0, 6, 4, 0, (byte) (isAnswer ? 2 : 1)})
                        .put(from.bytes())
                        .put(sender.address(Family.V4).bytes())
                        .put(Mac.NONE.bytes())
                        .put(subject.address(Family.V4).bytes())
                        .array();
            }
            return discovery(isAnswer ? ADVERTISEMENT : SOLICITATION, isAnswer ? OVERRIDE : 0, sender, subject)
                    .with(to, from)
                    .frame();
        }

        Packet discovery(int type, int flags, Role sender, Role subject) {
            Transport icmp = new Transport.Icmp(
                    Family.V6, type, 0, flags, subject.address(Family.V6).bytes());
            return Packet.between(Family.V6, sender, subject, icmp)
                    .toward(IpAddress.parse("ff02::1"), 0)
                    .withHops(255);
        }
    }
}
