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
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Models how the data path chooses the listener, the source route and the target of a new flow. */
final class Choice {

    private final Setup setup;

    Choice(Setup setup) {
        this.setup = setup;
    }

    /** The chosen target, or the reason why there is none. {@code refused} is NONE if a target was found. */
    record Result(Reason refused, int target) {}

    boolean isListened(int port, int protocol) {
        return setup.listeners().stream()
                .anyMatch(listener -> listener.port() == port
                        && listener.protocols().stream().anyMatch(one -> one.number() == protocol));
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

    /**
     * Returns the listener for the packet's VIP. If there is none, a packet without a VLAN tag falls back to the
     * listener that matches any address on the ingress interface.
     */
    Optional<Listener> listener(Reading packet, Side side) {
        List<Listener> right = setup.listeners().stream()
                .filter(listener -> listener.port() == packet.destinationPort)
                .filter(listener -> listener.protocols().contains(Protocol.ofNumber(packet.protocol)))
                .toList();
        Optional<Listener> byAddress = right.stream()
                .filter(listener -> listener.address().equals(Optional.of(packet.destination)))
                .findFirst();
        if (byAddress.isPresent() || packet.tagged) {
            return byAddress;
        }
        return right.stream()
                .filter(listener -> listener.address().isEmpty() && listener.side() == side)
                .findFirst();
    }

    Result choose(Listener listener, Reading packet) {
        List<Integer> inTurn = inTurn(listener, packet);
        if (!inTurn.isEmpty()) {
            return new Result(Reason.NONE, inTurn.getFirst());
        }
        Family other = packet.family == Family.V4 ? Family.V6 : Family.V4;
        boolean isOfOther = !slots(group(listener, packet), other).isEmpty();
        return new Result(isOfOther ? Reason.NO_TARGET_OF_FAMILY : Reason.NO_TARGET, 0);
    }

    /**
     * The kind of packet that arrives for an existing flow. Each kind has its own rule for keeping the flow's target.
     */
    enum How {
        /**
         * A SYN arrives for a flow that has not timed out. The flow keeps its target, provided that the target still
         * accepts new connections.
         */
        NEW,
        /** A SYN arrives for a flow that has timed out. Keep the target only if the hash still selects that target. */
        AFRESH,
        /** A datagram arrives for an existing UDP flow. */
        DATAGRAMS
    }

    boolean mayServe(Reading packet, Side side, int target, How how) {
        return listener(packet, side)
                .map(listener -> mayServe(listener, packet, target, how))
                .orElse(how == How.DATAGRAMS);
    }

    boolean mayServe(Listener listener, Reading packet, int target, How how) {
        List<Integer> inTurn = inTurn(listener, packet);
        if (inTurn.isEmpty()) {
            return how == How.DATAGRAMS;
        }
        Slice slice = new Slice(group(listener, packet), packet.family);
        return how == How.AFRESH
                ? inTurn.getFirst() == target
                : slice.members(setup, true).contains(target)
                        || (how == How.DATAGRAMS && slice.members(setup, false).contains(target));
    }

    /** Returns the targets in the order in which they are tried, starting at the flow's slot in the Maglev table. */
    List<Integer> inTurn(Listener listener, Reading packet) {
        List<Integer> slots = slots(group(listener, packet), packet.family);
        boolean persistent =
                route(listener, packet).map(Setup.SourceRoute::persistent).orElse(listener.persistent());
        FlowHash hashes = FlowHash.by(setup.seed(), setup.guards().hashSeed().map(HashSeed::key));
        int hash = persistent
                ? hashes.ofClient(packet.source)
                : hashes.of(
                        packet.source,
                        packet.sourcePort,
                        packet.destination,
                        packet.destinationPort,
                        Protocol.ofNumber(packet.protocol));
        int own = slots.isEmpty() ? 0 : FlowHash.slot(hash, slots.size());
        return Stream.concat(slots.subList(own, slots.size()).stream(), slots.subList(0, own).stream())
                .toList();
    }

    private int group(Listener listener, Reading packet) {
        return route(listener, packet).map(Setup.SourceRoute::group).orElse(listener.group());
    }

    private Optional<Setup.SourceRoute> route(Listener listener, Reading packet) {
        return setup.routes().stream()
                .filter(one -> one.proxy() == listener.proxy())
                .filter(one -> new Cidr(one.network(), one.bits()).contains(packet.source))
                .max(Comparator.comparingInt(Setup.SourceRoute::bits));
    }

    private List<Integer> slots(int group, Family family) {
        return setup.slots().getOrDefault(new Slice(group, family), List.of());
    }
}
