package io.weir.linux.net;

import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The XDP features that a network driver currently reports (Linux 6.3 or newer, linux/netdev.h). They can change: most
 * drivers support receiving redirected frames only while an XDP program is attached to the interface.
 *
 * @param bits the NETDEV_XDP_ACT_* flags
 */
public record XdpFeatures(long bits) {

    private static final int NDO_XMIT = 4;
    private static final int NDO_XMIT_SG = 64;

    public static final XdpFeatures NONE = new XdpFeatures(0);
    public static final XdpFeatures ACCEPTS_REDIRECT = new XdpFeatures(NDO_XMIT);

    private static final int GENL_ID_CTRL = 16;
    private static final int CTRL_CMD_GETFAMILY = 3;
    private static final int CTRL_ATTR_FAMILY_ID = 1;
    private static final int CTRL_ATTR_FAMILY_NAME = 2;
    private static final String FAMILY = "netdev";
    private static final byte NETDEV_CMD_DEV_GET = 1;
    private static final int NETDEV_A_DEV_IFINDEX = 1;
    private static final int NETDEV_A_DEV_XDP_FEATURES = 3;

    private static final int GENLMSGHDR_BYTES = 4;

    /** Whether the interface currently accepts frames from XDP_REDIRECT. */
    public boolean acceptsRedirect() {
        return (bits & NDO_XMIT) != 0;
    }

    public boolean acceptsMultiBuffer() {
        return (bits & NDO_XMIT_SG) != 0;
    }

    /** The features by interface index; empty if the kernel does not report them. */
    public static Optional<Map<Integer, XdpFeatures>> all() {
        try (NetlinkSocket socket = new NetlinkSocket(NetlinkSocket.NETLINK_GENERIC)) {
            int family = family(socket);
            if (family == 0) {
                return Optional.empty();
            }
            Map<Integer, XdpFeatures> features = new HashMap<>();
            socket.forEach("XDP features", family, new byte[] {NETDEV_CMD_DEV_GET, 1, 0, 0}, message -> {
                NetlinkMessage.Attributes device = message.attributes(GENLMSGHDR_BYTES);
                long bits = device.getLong(NETDEV_A_DEV_XDP_FEATURES);
                features.put(device.getInt(NETDEV_A_DEV_IFINDEX), new XdpFeatures(bits));
            });
            return Optional.of(features);
        }
    }

    private static int family(NetlinkSocket socket) {
        NetlinkBody request = new NetlinkBody().putInts(CTRL_CMD_GETFAMILY).put(CTRL_ATTR_FAMILY_NAME, FAMILY);
        return socket.get("a netlink family", GENL_ID_CTRL, request).stream()
                .filter(message -> message.type() == GENL_ID_CTRL)
                .mapToInt(message -> message.attributes(GENLMSGHDR_BYTES).getInt(CTRL_ATTR_FAMILY_ID))
                .findFirst()
                .orElse(0);
    }
}
