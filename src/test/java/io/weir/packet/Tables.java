package io.weir.packet;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.util.Map;

/**
 * The content of the data path's tables. Times are given as ages, so that two states can be compared.
 *
 * @param flows both directions of confirmed flows
 * @param halfOpen half-open flows by client, VIP and protocol
 * @param totals the packets and bytes of each direction of a flow
 * @param shadows flows replicated from peers, by the key of the client's packets
 */
public record Tables(
        Map<Key, Flow> flows,
        Map<Key, HalfOpen> halfOpen,
        Map<Key, Totals> totals,
        Map<PieceKey, Piece> pieces,
        Map<Key, Shadow> shadows) {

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
        GUEST_CLOSING
    }

    /**
     * One direction of a flow.
     *
     * @param address the address that translation writes
     * @param reply whether it goes from the target to the client
     * @param proxy known only for the forward direction
     * @param flags those of enum flow_flag
     * @param idle seconds since the last packet that updated the entry
     * @param age seconds since the handshake
     */
    public record Flow(
            IpAddress address,
            int port,
            boolean reply,
            State state,
            int target,
            int proxy,
            int flags,
            int idle,
            int age) {}

    /** @param acknowledgment the number that the client must acknowledge, once the target has answered */
    public record HalfOpen(State state, int target, int proxy, int acknowledgment, int idle) {}

    public record Totals(long packets, long bytes) {}

    /** @param age seconds since the peer confirmed it */
    public record Shadow(IpAddress target, int targetPort, int proxy, int age) {}

    public record PieceKey(IpAddress source, IpAddress destination, int identification, int protocol) {}

    public record Piece(int sourcePort, int destinationPort, int age) {}
}
