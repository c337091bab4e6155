package io.weir.packet.model;

import io.weir.model.Cidr;
import io.weir.model.HashSeed;
import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import io.weir.model.Protocol;
import io.weir.packet.Listener;
import io.weir.packet.Role;
import io.weir.packet.Setup;
import io.weir.packet.Side;
import io.weir.packet.Slice;
import io.weir.policy.FlowHash;
import io.weir.stats.Reason;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Models how the data path chooses the listener, the source route and the target of a new flow. */
final class SelectionModel {

    /** How many more Maglev slots the data path tries if a target is unusable; see assign_target.h. */
    private static final int OTHER_SLOTS = 128;

    private final Setup setup;

    SelectionModel(Setup setup) {
        this.setup = setup;
    }

    /** The chosen target, or the reason why there is none. {@code refusal} is NONE if a target was found. */
    record Result(Reason refusal, int target) {}

    boolean hasListener(int port, int protocol) {
        return setup.listeners().stream()
                .anyMatch(listener -> listener.port() == port
                        && listener.protocols().stream().anyMatch(candidate -> candidate.number() == protocol));
    }

    boolean isTargetPort(int port) {
        for (Role role : Role.values()) {
            if (role.isTarget() && role.port() == port) {
                return true;
            }
        }
        return false;
    }

    Role role(int target) {
        return Role.values()[target / 2];
    }

    /** The index of the target with this address and port. */
    Optional<Integer> target(IpAddress address, int port) {
        for (Role role : Role.values()) {
            if (role.isTarget() && role.address(address.family()).equals(address) && role.port() == port) {
                return Optional.of(Setup.index(role, address.family()));
            }
        }
        return Optional.empty();
    }

    /** Finds the packet's listener, first by VIP and then by interface. */
    Optional<Listener> listener(ParsedPacket packet, Side side) {
        List<Listener> matching = setup.listeners().stream()
                .filter(listener -> listener.port() == packet.destinationPort)
                .filter(listener -> listener.protocols().contains(Protocol.ofNumber(packet.protocol)))
                .toList();
        Optional<Listener> byAddress = matching.stream()
                .filter(listener -> listener.address().equals(Optional.of(packet.destination)))
                .findFirst();
        if (byAddress.isPresent() || packet.tagged) {
            return byAddress;
        }
        return matching.stream()
                .filter(listener -> listener.address().isEmpty() && listener.side() == side)
                .findFirst();
    }

    Result choose(Listener listener, ParsedPacket packet) {
        List<Integer> candidates = candidates(listener, packet);
        if (!candidates.isEmpty()) {
            // A target on the client's own host would reply to itself, and so bypass Weir.
            return Stream.concat(candidates.stream(), listedTargets(listener, packet).stream())
                    .filter(target -> !role(target).address(packet.family).equals(packet.source))
                    .findFirst()
                    .map(target -> new Result(Reason.NONE, target))
                    .orElse(new Result(Reason.OWN_CLIENT, 0));
        }
        Family otherFamily = packet.family == Family.V4 ? Family.V6 : Family.V4;
        boolean otherFamilyHasTargets =
                !slots(group(listener, packet), otherFamily).isEmpty();
        return new Result(otherFamilyHasTargets ? Reason.NO_TARGET_OF_FAMILY : Reason.NO_TARGET, 0);
    }

    /** Returns the group's active targets, in the order in which they are tried if no Maglev slot is usable. */
    private List<Integer> listedTargets(Listener listener, ParsedPacket packet) {
        List<Integer> targets = new ArrayList<>(new Slice(group(listener, packet), packet.family).members(setup, true));
        Collections.rotate(targets, -(OTHER_SLOTS + 1));
        return targets;
    }

    /**
     * The kind of packet that arrives for an existing flow. The kind affects whether the flow keeps its target or gets
     * a new one.
     */
    enum PacketKind {
        /**
         * A SYN arrives for a flow that has not timed out. The flow keeps its target, provided that the target still
         * accepts new connections.
         */
        SYN,
        /** A SYN arrives for a flow that has timed out. Keep the target only if the hash still selects that target. */
        SYN_AFTER_TIMEOUT,
        /** A datagram arrives for an existing UDP flow. */
        DATAGRAM
    }

    boolean mayServe(ParsedPacket packet, Side side, int target, PacketKind kind) {
        return listener(packet, side)
                .map(listener -> mayServe(listener, packet, target, kind))
                .orElse(kind == PacketKind.DATAGRAM);
    }

    boolean mayServe(Listener listener, ParsedPacket packet, int target, PacketKind kind) {
        List<Integer> candidates = candidates(listener, packet);
        if (candidates.isEmpty()) {
            return kind == PacketKind.DATAGRAM;
        }
        Slice slice = new Slice(group(listener, packet), packet.family);
        return kind == PacketKind.SYN_AFTER_TIMEOUT
                ? candidates.getFirst() == target
                : slice.members(setup, true).contains(target)
                        || (kind == PacketKind.DATAGRAM
                                && slice.members(setup, false).contains(target));
    }

    /** Returns the targets in the order in which they are tried, starting at the flow's slot in the Maglev table. */
    List<Integer> candidates(Listener listener, ParsedPacket packet) {
        List<Integer> slots = slots(group(listener, packet), packet.family);
        boolean persistent =
                route(listener, packet).map(Setup.SourceRoute::persistent).orElse(listener.persistent());
        FlowHash hashes =
                FlowHash.create(setup.seed(), setup.guards().hashSeed().map(HashSeed::key));
        int hash = persistent
                ? hashes.ofClient(packet.source)
                : hashes.of(
                        packet.source,
                        packet.sourcePort,
                        packet.destination,
                        packet.destinationPort,
                        Protocol.ofNumber(packet.protocol));
        int firstSlot = slots.isEmpty() ? 0 : FlowHash.slot(hash, slots.size());
        return Stream.concat(slots.subList(firstSlot, slots.size()).stream(), slots.subList(0, firstSlot).stream())
                .toList();
    }

    private int group(Listener listener, ParsedPacket packet) {
        return route(listener, packet).map(Setup.SourceRoute::group).orElse(listener.group());
    }

    private Optional<Setup.SourceRoute> route(Listener listener, ParsedPacket packet) {
        return setup.routes().stream()
                .filter(candidate -> candidate.proxy() == listener.proxy())
                .filter(candidate -> new Cidr(candidate.network(), candidate.prefixLength()).contains(packet.source))
                .max(Comparator.comparingInt(Setup.SourceRoute::prefixLength));
    }

    private List<Integer> slots(int group, Family family) {
        return setup.slots().getOrDefault(new Slice(group, family), List.of());
    }
}
