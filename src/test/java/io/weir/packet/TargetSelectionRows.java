package io.weir.packet;

import static io.weir.packet.Role.CLIENT;
import static io.weir.packet.Role.FAR_CLIENT;
import static io.weir.packet.Role.OTHER_CLIENT;
import static io.weir.packet.Role.OTHER_TARGET;
import static io.weir.packet.Role.OTHER_VIP;
import static io.weir.packet.Role.TARGET;
import static io.weir.packet.Role.THIRD_TARGET;
import static io.weir.packet.Role.VIP;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.HashSeed;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.model.Settings;
import io.weir.packet.Counters.Count;
import io.weir.policy.FlowHash;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** Test cases for choosing the target of a new flow. */
final class TargetSelectionRows {

    private TargetSelectionRows() {}

    static List<Row> all() {
        return List.of(
                Row.of("the data path computes the same slot as the node", script -> {
                    Role[] slots = {TARGET, OTHER_TARGET, THIRD_TARGET, OTHER_TARGET, TARGET};
                    script.setTargets(slots);
                    for (int port = 5000; port < 5040; port++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
                        int hash = FlowHash.of(
                                Setup.defaults().seed(),
                                syn.source(),
                                port,
                                syn.destination(),
                                VIP.port(),
                                Protocol.TCP);
                        Role chosen = slots[FlowHash.slot(hash, slots.length)];
                        script.fromClient(syn).counting(chosen, Count.SYNS).sent(script.forwarded(syn, chosen));
                    }
                }),
                Row.of("the slot cannot be predicted without the hash seed", script -> {
                    HashSeed seed = new HashSeed("known to the nodes alone");
                    script.configure(setup -> setup.withGuards(new Settings.Guards(false, Optional.of(seed))));
                    Role[] slots = {TARGET, OTHER_TARGET, THIRD_TARGET, OTHER_TARGET, TARGET};
                    script.setTargets(slots);
                    FlowHash flowHash = FlowHash.create(0, Optional.of(seed.key()));
                    for (int port = 5000; port < 5040; port++) {
                        Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), port);
                        int hash = flowHash.of(syn.source(), port, syn.destination(), VIP.port(), Protocol.TCP);
                        Role chosen = slots[FlowHash.slot(hash, slots.length)];
                        script.fromClient(syn).counting(chosen, Count.SYNS).sent(script.forwarded(syn, chosen));
                    }
                }),
                Row.of("connections that have no entry keep their target when the hash seed changes", script -> {
                            script.configure(setup -> setup.withMaxFlows(0));
                            script.setTargets(TARGET, OTHER_TARGET, THIRD_TARGET);
                            List<Packet> acks = new ArrayList<>();
                            List<Role> targets = new ArrayList<>();
                            for (int port = 5000; port < 5008; port++) {
                                IpAddress client = CLIENT.address(script.family());
                                Packet syn = script.syn(CLIENT, VIP).withSource(client, port);
                                int hash = FlowHash.of(
                                        Setup.defaults().seed(),
                                        client,
                                        port,
                                        syn.destination(),
                                        VIP.port(),
                                        Protocol.TCP);
                                Role target = List.of(TARGET, OTHER_TARGET, THIRD_TARGET)
                                        .get(FlowHash.slot(hash, 3));
                                script.fromClient(syn)
                                        .counting(target, Count.SYNS)
                                        .sent(script.forwarded(syn, target));
                                Packet synAck = script.synAck(target, CLIENT).withDestination(client, port);
                                script.expectSent(script.fromTarget(synAck), script.returned(synAck));
                                Packet ack =
                                        script.tcp(CLIENT, VIP, Transport.ACK).withSource(client, port);
                                script.fromClient(ack)
                                        .counting(target, Count.HANDSHAKES)
                                        .withReason(Reason.TABLE_FULL)
                                        .sent(script.forwarded(ack, target));
                                acks.add(ack);
                                targets.add(target);
                            }
                            HashSeed seed = new HashSeed("known to the nodes alone");
                            script.configure(setup -> setup.withGuards(new Settings.Guards(false, Optional.of(seed))));
                            for (int i = 0; i < acks.size(); i++) {
                                script.fromClient(acks.get(i))
                                        .withReason(Reason.TABLE_FULL)
                                        .sent(script.forwarded(acks.get(i), targets.get(i)));
                            }
                        })
                        .counting(Reason.TABLE_FULL),
                Row.of("with session persistence the client's address alone decides", script -> {
                    script.configure(setup -> setup.withListeners(List.of(persistentListener(VIP, script))));
                    Role[] slots = {TARGET, OTHER_TARGET, THIRD_TARGET};
                    script.setTargets(slots);
                    Set<Role> chosenTargets = new HashSet<>();
                    for (Role client : List.of(CLIENT, OTHER_CLIENT, FAR_CLIENT)) {
                        IpAddress address = client.address(script.family());
                        Role chosen = slots[
                                FlowHash.slot(FlowHash.ofClient(Setup.defaults().seed(), address), slots.length)];
                        chosenTargets.add(chosen);
                        for (int port = 5000; port < 5005; port++) {
                            Packet syn = script.syn(client, VIP).withSource(address, port);
                            script.fromClient(syn).counting(chosen, Count.SYNS).sent(script.forwarded(syn, chosen));
                        }
                    }
                    assertThat(chosenTargets).hasSizeGreaterThan(1);
                }),
                Row.of("a source route leads to its own targets", script -> {
                    script.configure(setup -> setup.with(route(script, Setup.PROXY, CLIENT, 24, 64, Setup.OTHER_GROUP))
                            .withTargets(Setup.OTHER_GROUP, OTHER_TARGET));
                    Packet inside = script.syn(CLIENT, VIP);
                    script.fromClient(inside)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(script.forwarded(inside, OTHER_TARGET));
                    Packet outside = script.syn(FAR_CLIENT, VIP);
                    script.fromClient(outside).counting(Count.SYNS).sent(script.forwarded(outside));
                }),
                Row.of("of two source routes the longer prefix wins", script -> {
                    script.configure(setup -> setup.with(route(script, Setup.PROXY, CLIENT, 24, 64, Setup.OTHER_GROUP))
                            .with(route(script, Setup.PROXY, OTHER_CLIENT, 32, 128, 2))
                            .with(route(script, Setup.PROXY, CLIENT, 0, 0, 3))
                            .withTargets(Setup.OTHER_GROUP, OTHER_TARGET)
                            .withTargets(2, THIRD_TARGET)
                            .withTargets(3, TARGET));
                    Packet wide = script.syn(CLIENT, VIP);
                    script.fromClient(wide)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(script.forwarded(wide, OTHER_TARGET));
                    Packet narrow = script.syn(OTHER_CLIENT, VIP);
                    script.fromClient(narrow)
                            .counting(THIRD_TARGET, Count.SYNS)
                            .sent(script.forwarded(narrow, THIRD_TARGET));
                    Packet any = script.syn(FAR_CLIENT, VIP);
                    script.fromClient(any).counting(Count.SYNS).sent(script.forwarded(any));
                }),
                Row.of("a source route applies only to its own proxy", script -> {
                    script.configure(setup -> setup.with(route(script, Setup.PROXY, CLIENT, 24, 64, Setup.OTHER_GROUP))
                            .with(route(script, Setup.OTHER_PROXY, FAR_CLIENT, 24, 64, 2))
                            .with(Setup.vipListener(OTHER_VIP, script.family(), Setup.OTHER_PROXY, Setup.GROUP))
                            .withTargets(Setup.OTHER_GROUP, OTHER_TARGET)
                            .withTargets(2, THIRD_TARGET));
                    Packet other = script.syn(CLIENT, OTHER_VIP);
                    script.fromClient(other).counting(Count.SYNS).sent(script.forwarded(other));
                    Packet far = script.syn(FAR_CLIENT, OTHER_VIP);
                    script.fromClient(far).counting(THIRD_TARGET, Count.SYNS).sent(script.forwarded(far, THIRD_TARGET));
                }),
                Row.of("a source route without targets does not fall back to the default", script -> {
                            script.configure(
                                    setup -> setup.with(route(script, Setup.PROXY, CLIENT, 24, 64, Setup.OTHER_GROUP)));
                            script.fromClient(script.syn(CLIENT, VIP)).dropped(Reason.NO_TARGET);
                        })
                        .counting(Reason.NO_TARGET),
                Row.of("a VIP listener has priority over an interface listener", script -> {
                    script.configure(setup -> setup.with(new Listener(
                                    Optional.empty(),
                                    Side.CLIENTS,
                                    VIP.port(),
                                    Setup.tcpAndUdp(),
                                    Setup.OTHER_PROXY,
                                    Setup.OTHER_GROUP,
                                    false,
                                    false))
                            .withTargets(Setup.OTHER_GROUP, OTHER_TARGET));
                    Packet syn = script.syn(CLIENT, VIP);
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    Packet other = script.syn(CLIENT, OTHER_VIP);
                    script.fromClient(other)
                            .counting(OTHER_TARGET, Count.SYNS)
                            .sent(script.forwarded(other, OTHER_TARGET));
                }),
                Row.of("a client port that equals a target's port is handled correctly", script -> {
                    Packet syn = script.syn(CLIENT, VIP).withSource(CLIENT.address(script.family()), TARGET.port());
                    script.fromClient(syn).counting(Count.SYNS).sent(script.forwarded(syn));
                    Packet synAck = script.synAck(TARGET, CLIENT)
                            .withDestination(CLIENT.address(script.family()), TARGET.port());
                    script.fromTarget(synAck).sent(script.returned(synAck));
                }));
    }

    private static Listener persistentListener(Role vip, PacketScript script) {
        return new Listener(
                Optional.of(vip.address(script.family())),
                Side.CLIENTS,
                vip.port(),
                Setup.tcpAndUdp(),
                Setup.PROXY,
                Setup.GROUP,
                true,
                true);
    }

    /**
     * Returns a source route for a test host's subnet. The prefix keeps its host bits, as in 192.0.2.10/24, to test
     * that the data path ignores them.
     */
    private static Setup.SourceRoute route(PacketScript script, int proxy, Role role, int bits4, int bits6, int group) {
        return new Setup.SourceRoute(proxy, role.address(script.family()), script.isV4() ? bits4 : bits6, group, false);
    }
}
