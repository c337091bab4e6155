package io.weir.packet.model;

import static io.weir.packet.Transport.RST;

import io.weir.model.IpAddress;
import io.weir.model.NodeId;
import io.weir.packet.Tables.Key;
import io.weir.packet.Tables.State;
import java.util.EnumSet;
import java.util.Set;

/** The model's record of a connection, created by its first packet. */
final class Flow {

    static final int FIN_CLIENT = 1;
    static final int FIN_TARGET = 2;
    static final int RESET = 4;
    static final int OVER = 16;
    static final int CONTESTED = 64;

    static final Set<State> HALF_OPEN = EnumSet.of(
            State.SYN_SENT,
            State.SYN_RECEIVED,
            State.PICKED_UP,
            State.PICKED_UP_FIN,
            State.UDP_NEW,
            State.UDP_ANSWERED,
            State.GUEST,
            State.GUEST_CLOSING);
    static final Set<State> PICKED_UP = EnumSet.of(State.PICKED_UP, State.PICKED_UP_FIN);
    static final Set<State> CONFIRMED = EnumSet.of(State.ESTABLISHED, State.CLOSING);
    static final Set<State> REPLICATED = EnumSet.of(State.SHADOWED);

    /** The lookup key (addresses, ports and protocol) of the packets that the client sends. */
    final Key key;

    int proxy;
    IpAddress address;
    int port;
    int target;
    State state;
    int flags;
    int acknowledgment;
    /** True if a reply arrived on an unexpected interface, and so may be spoofed. */
    boolean unproven;
    /** Whether the client has yet to complete the handshake of an {@link #unproven} flow. */
    boolean awaitsAck;
    /** Whether the client also has a direct connection to the target, bypassing Weir, from the same port. */
    boolean hasDirectConnection;
    /** Whether this ended flow has a successor. The record keeps its slot, but no longer belongs to a client port. */
    boolean isHidden;

    long lastSeen;
    long created;
    /** When the model last checked whether this UDP flow may stay with its target. */
    long targetCheckedAt;

    NodeId owner;
    final long[] packets = new long[2];
    final long[] bytes = new long[2];
    int bucket;
    /** The flow's rank for eviction: flows with lower values are evicted first. 0 means never evicted. */
    long evictionRank;

    Flow(Key key, int proxy, IpAddress address, int port, State state) {
        this.key = key;
        this.proxy = proxy;
        this.address = address;
        this.port = port;
        this.state = state;
    }

    /** The lookup key (addresses, ports and protocol) of the packets that the target sends. */
    Key replyKey() {
        return new Key(address, port, key.source(), key.sourcePort(), key.protocol());
    }

    boolean hasClient(IpAddress client, int clientPort, int protocol) {
        return key.source().equals(client) && key.sourcePort() == clientPort && key.protocol() == protocol;
    }

    boolean isInHandshake() {
        return state == State.SYN_SENT || state == State.SYN_RECEIVED;
    }

    boolean hasUnprovenHandshake() {
        return unproven && !awaitsAck;
    }

    boolean isIn(Set<State> states) {
        return states.contains(state);
    }

    /** Whether the connection is established, and neither a reset nor a FIN from both ends has closed it. */
    boolean isOpen() {
        int bothFins = FIN_CLIENT | FIN_TARGET;
        return state == State.ESTABLISHED && (flags & RESET) == 0 && (flags & bothFins) != bothFins;
    }

    /** A flow's state and flags, which are always updated together. */
    record Status(State state, int flags) {

        /**
         * Returns the state and flags after the client or the target has sent a packet with FIN or RST.
         *
         * @param acksFin true if that packet comes from the target and acknowledges the client's FIN
         */
        Status afterFinOrRst(boolean fromTarget, int tcpFlags, boolean acksFin) {
            boolean reset = (tcpFlags & RST) != 0;
            int newFlags = flags | (reset ? RESET : fromTarget ? FIN_TARGET : FIN_CLIENT);
            if (fromTarget && (reset || acksFin)) {
                newFlags |= OVER;
            }
            boolean bothEnded = (newFlags & FIN_TARGET) != 0 && (newFlags & (FIN_CLIENT | RESET)) != 0;
            boolean closing = state == State.ESTABLISHED && (bothEnded || (reset && fromTarget));
            return new Status(closing ? State.CLOSING : state, newFlags);
        }
    }

    Status status() {
        return new Status(state, flags);
    }

    void setStatus(Status status) {
        state = status.state;
        flags = status.flags;
    }

    /** Reopens a flow that was reset. Called if traffic continues after an RST, which suggests a forged RST. */
    void undoReset() {
        if ((flags & RESET) != 0 && (flags & (FIN_CLIENT | FIN_TARGET)) != (FIN_CLIENT | FIN_TARGET)) {
            flags &= ~(RESET | OVER);
            state = State.ESTABLISHED;
        }
    }

    void restart() {
        flags = 0;
        state = State.ESTABLISHED;
    }
}
