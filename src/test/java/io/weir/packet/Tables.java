package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.util.Map;

/**
 * A snapshot of the data path's tables. Timestamps are converted to ages, so that two snapshots can be compared.
 *
 * @param flows the established flows, with one entry for each direction
 * @param halfOpen the half-open flows, excluding those of {@code :per-datagram} listeners
 * @param totals the packets and bytes of each direction of a flow
 * @param replicas the flows replicated from peers, with entries for the client-to-VIP direction only
 */
public record Tables(
        Map<Key, Flow> flows,
        Map<Key, HalfOpen> halfOpen,
        Map<Key, Totals> totals,
        Map<FragmentKey, Fragment> fragments,
        Map<Key, Replica> replicas) {

    /** The addresses, ports and protocol of a packet. */
    public record Key(IpAddress source, int sourcePort, IpAddress destination, int destinationPort, int protocol) {

        public Family family() {
            return source.family();
        }
    }

    /** The values of enum flow_state, in the same order. */
    public enum State {
        NONE,
        SYN_SENT,
        SYN_RECEIVED,
        PICKED_UP,
        UDP_NEW,
        ESTABLISHED,
        CLOSING,
        REPLACED,
        UDP_ANSWERED,
        PICKED_UP_FIN,
        SHADOWED,
        SILENT,
        GUEST,
        GUEST_CLOSING,
        PER_DATAGRAM
    }

    /**
     * One direction of a flow.
     *
     * @param address the address after NAT
     * @param proxy the proxy's ID; not set for replies
     * @param flags the bits of {@code enum flow_flag}
     */
    public record Flow(
            IpAddress address,
            int port,
            boolean isReply,
            State state,
            int target,
            int proxy,
            int flags,
            int idleSeconds,
            int ageSeconds) {}

    /**
     * A flow whose handshake is incomplete.
     *
     * @param acknowledgment the ACK number that the client must send in response to the target's SYN-ACK
     */
    public record HalfOpen(State state, int target, int proxy, int acknowledgment, int idleSeconds) {}

    public record Totals(long packets, long bytes) {}

    /** A flow replicated from a peer. {@code ageSeconds} is the number of seconds since the flow was established there. */
    public record Replica(IpAddress target, int targetPort, int proxy, int ageSeconds) {}

    public record FragmentKey(IpAddress source, IpAddress destination, int identification, int protocol) {}

    public record Fragment(int sourcePort, int destinationPort, int ageSeconds) {}
}
