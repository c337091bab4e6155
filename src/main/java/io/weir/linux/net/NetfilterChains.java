package io.weir.linux.net;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.List;

/** Lists the nftables and iptables base chains in the calling thread's network namespace (NFT_MSG_GETCHAIN). */
public final class NetfilterChains {

    /** The netlink message type that lists chains. Its upper byte is NFNL_SUBSYS_NFTABLES. */
    private static final int NFT_MSG_GETCHAIN = 10 << 8 | 4;

    private static final int NFGENMSG_BYTES = 4;

    private static final int NFTA_CHAIN_HOOK = 4;
    private static final int NFTA_CHAIN_POLICY = 5;
    private static final int NFTA_CHAIN_USE = 6;
    private static final int NFTA_HOOK_HOOKNUM = 1;
    private static final int NFPROTO_ARP = 3;
    private static final int NFPROTO_NETDEV = 5;
    private static final int NF_INET_LOCAL_IN = 1;
    private static final int NF_INET_LOCAL_OUT = 3;

    private NetfilterChains() {}

    /** An nftables base chain. {@code drops} is true if the chain's default policy is "drop". */
    public record Chain(boolean drops, boolean hasRules) {}

    /** The chains that see forwarded packets; none if the kernel has no nftables. Requires CAP_NET_ADMIN. */
    public static List<Chain> ofForwardedPackets() {
        try (NetlinkSocket socket = new NetlinkSocket(NetlinkSocket.NETLINK_NETFILTER)) {
            return socket.dump("chains", NFT_MSG_GETCHAIN, new byte[NFGENMSG_BYTES]).stream()
                    .filter(NetfilterChains::seesForwardedPackets)
                    .map(message -> message.attributes(NFGENMSG_BYTES))
                    .map(chain -> new Chain(chain.getInt(NFTA_CHAIN_POLICY) == 0, chain.getInt(NFTA_CHAIN_USE) != 0))
                    .toList();
        } catch (KernelException failure) {
            if (List.of(Errno.EINVAL, Errno.EOPNOTSUPP, Errno.EPROTONOSUPPORT).contains(failure.errno())) {
                return List.of();
            }
            throw failure;
        }
    }

    private static boolean seesForwardedPackets(NetlinkMessage message) {
        NetlinkMessage.Attributes chain = message.attributes(NFGENMSG_BYTES);
        int family = message.body().get(0);
        // Unlike other netlink attributes, netfilter's integers are in network byte order.
        int hook = Integer.reverseBytes(chain.nested(NFTA_CHAIN_HOOK).getInt(NFTA_HOOK_HOOKNUM));
        return chain.has(NFTA_CHAIN_HOOK)
                && family != NFPROTO_ARP
                && (family == NFPROTO_NETDEV || (hook != NF_INET_LOCAL_IN && hook != NF_INET_LOCAL_OUT));
    }
}
