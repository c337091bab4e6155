package io.weir.linux.net;

import static io.weir.linux.net.NetworkLink.IFF_UP;
import static io.weir.linux.net.NetworkLink.IFLA_IFNAME;
import static io.weir.linux.net.NetworkLink.IFLA_INFO_KIND;
import static io.weir.linux.net.NetworkLink.IFLA_LINKINFO;
import static io.weir.linux.net.NetworkLink.IFLA_MTU;
import static io.weir.linux.net.NetworkLink.MAX_MTU;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import java.util.Optional;

/**
 * A veth pair with a rate limit. Packets sent on one end wait in a token bucket queue (TBF), and arrive at the other
 * end. The pair exists until it is removed.
 *
 * @param txIfindex the index of the sending interface, which has the queue
 * @param rxIfindex the index of the receiving interface
 */
public record RateLimitedVeth(int txIfindex, int rxIfindex) {

    private static final int RTM_NEWLINK = 16;
    private static final int RTM_DELLINK = 17;
    private static final int RTM_NEWQDISC = 36;

    private static final int IFLA_INFO_DATA = 2;
    private static final int IFLA_AF_SPEC = 26;
    private static final int VETH_INFO_PEER = 1;
    private static final int IFLA_INET6_ADDR_GEN_MODE = 8;
    private static final byte NO_ADDRESS = 1;

    private static final int TC_H_ROOT = -1;
    private static final int TCA_KIND = 1;
    private static final int TCA_OPTIONS = 2;
    private static final int TCA_TBF_PARMS = 1;
    private static final int TCA_TBF_BURST = 6;
    private static final int LINKLAYER_ETHERNET = 1;

    /**
     * Turns the TBF qdisc's limit on bytes per second into a limit on packets per second. TBF adds this overhead to
     * each packet's size. The overhead dwarfs the real size, so all packets cost about the same.
     */
    private static final int OVERHEAD_BYTES = 60_000;

    private static final int TYPICAL_PACKET_BYTES = 1_500;

    public static Optional<RateLimitedVeth> find(String txName, String rxName) {
        int tx = NetworkInterfaces.index(txName).orElse(0);
        int rx = NetworkInterfaces.index(rxName).orElse(0);
        return tx == 0 || rx == 0 ? Optional.empty() : Optional.of(new RateLimitedVeth(tx, rx));
    }

    /**
     * Creates a pair without addresses, or repairs an existing pair with these names, and brings it up.
     *
     * @param perSecond the rate limit in packets per second
     * @param queueLimit the queue's size in bytes
     * @throws KernelException if the kernel refuses, for example because it lacks veth or TBF
     */
    public static RateLimitedVeth open(String txName, String rxName, int perSecond, int queueLimit) {
        if (find(txName, rxName).isEmpty()) {
            create(txName, rxName);
        }
        try {
            RateLimitedVeth pair = find(txName, rxName)
                    .orElseThrow(() -> new KernelException("finding the interfaces " + txName + " and " + rxName, 0));
            limitRate(pair.txIfindex, perSecond, queueLimit);
            bringUp(pair.rxIfindex);
            bringUp(pair.txIfindex);
            return pair;
        } catch (RuntimeException failure) {
            remove(txName);
            throw failure;
        }
    }

    /** Creates a veth pair, but does not bring it up or add the rate limit. */
    public static void create(String txName, String rxName) {
        NetlinkBody peer = link(0).put(IFLA_IFNAME, rxName).put(IFLA_MTU, MAX_MTU);
        NetlinkBody info = new NetlinkBody()
                .put(IFLA_INFO_KIND, "veth")
                .put(IFLA_INFO_DATA, new NetlinkBody().put(VETH_INFO_PEER, peer));
        NetlinkBody link = link(0).put(IFLA_IFNAME, txName).put(IFLA_MTU, MAX_MTU);
        change("creating the interfaces " + txName + " and " + rxName, RTM_NEWLINK, link.put(IFLA_LINKINFO, info));
    }

    public static void remove(String name) {
        if (NetworkInterfaces.index(name).isPresent()) {
            change("removing the interface " + name, RTM_DELLINK, link(0).put(IFLA_IFNAME, name));
        }
    }

    private static void bringUp(int index) {
        try {
            // Disable IPv6 address generation, so that the interface sends no router solicitations.
            byte[] mode = {NO_ADDRESS};
            NetlinkBody ipv6 =
                    new NetlinkBody().put(Libc.AF_INET6, new NetlinkBody().put(IFLA_INET6_ADDR_GEN_MODE, mode));
            change("configuring interface " + index, RTM_NEWLINK, link(index).put(IFLA_AF_SPEC, ipv6));
        } catch (KernelException withoutIpv6) {
            if (withoutIpv6.errno() == Errno.EPERM) {
                throw withoutIpv6;
            }
        }
        change("bringing up interface " + index, RTM_NEWLINK, new NetlinkBody().putInts(0, index, IFF_UP, IFF_UP));
    }

    private static void limitRate(int index, int perSecond, int queueLimit) {
        int rate = Math.multiplyExact(TYPICAL_PACKET_BYTES + OVERHEAD_BYTES, perSecond);
        // Build a struct tc_tbf_qopt. Its fields are rate (3 words), peakrate (3 words), limit, buffer and mtu.
        NetlinkBody queue = new NetlinkBody()
                .putInts(LINKLAYER_ETHERNET << 8 | OVERHEAD_BYTES << 16, 0, rate)
                .putInts(0, 0, 0)
                .putInts(queueLimit, 0, 0);
        NetlinkBody qdisc = new NetlinkBody()
                .putInts(0, index, 0, TC_H_ROOT, 0)
                .put(TCA_KIND, "tbf")
                .put(TCA_OPTIONS, new NetlinkBody().put(TCA_TBF_PARMS, queue).put(TCA_TBF_BURST, 2 * MAX_MTU));
        int flags = NetlinkMessage.NLM_F_CREATE | NetlinkMessage.NLM_F_REPLACE;
        change("limiting the queue of interface " + index, RTM_NEWQDISC, flags, qdisc);
    }

    /** Starts a message with a struct ifinfomsg. If the index is 0, the caller must add the interface's name. */
    private static NetlinkBody link(int index) {
        return new NetlinkBody().putInts(0, index, 0, 0);
    }

    private static void change(String operation, int type, NetlinkBody body) {
        change(operation, type, NetlinkMessage.NLM_F_CREATE, body);
    }

    private static void change(String operation, int type, int flags, NetlinkBody body) {
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            socket.change(operation, type, flags, body);
        }
    }
}
