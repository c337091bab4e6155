package io.weir.linux.net;

import java.util.Collection;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * The properties of a network interface, in the calling thread's network namespace (RTM_GETLINK).
 *
 * @param kind the type of a virtual device, such as "vlan" or "bond"
 * @param mac the MAC address as a little-endian number; 0 if there is none
 * @param mtu the largest IP packet that the interface sends, in bytes
 * @param lower the index of the parent interface (for example, of a VLAN); 0 if there is none in this namespace
 * @param master the index of its bond or bridge; 0 if there is none
 * @param isUp whether the interface is up and has a carrier
 * @param isStandby whether it is an inactive member of a bond
 * @param bus the NIC's bus, such as "pci" or "virtio"; empty for a virtual device
 */
public record NetworkLink(
        int index,
        String name,
        int hardwareType,
        Optional<String> kind,
        long mac,
        int mtu,
        int lower,
        int master,
        boolean isUp,
        boolean isStandby,
        Optional<String> bus) {

    /** The largest MTU of an Ethernet interface, in bytes (the kernel's ETH_MAX_MTU). */
    public static final int MAX_MTU = 65_535;

    private static final int RTM_GETLINK = 18;

    private static final int IFINFOMSG_BYTES = 16;

    static final int IFF_UP = 1;
    static final int IFF_RUNNING = 1 << 6;

    private static final int IFLA_ADDRESS = 1;
    static final int IFLA_IFNAME = 3;
    static final int IFLA_MTU = 4;
    private static final int IFLA_LINK = 5;
    private static final int IFLA_MASTER = 10;
    static final int IFLA_LINKINFO = 18;
    static final int IFLA_INFO_KIND = 1;
    private static final int IFLA_INFO_SLAVE_KIND = 4;
    private static final int IFLA_INFO_SLAVE_DATA = 5;
    private static final int IFLA_BOND_SLAVE_STATE = 1;
    private static final int IFLA_EXT_MASK = 29;
    private static final int IFLA_LINK_NETNSID = 37;
    private static final int IFLA_PARENT_DEV_BUS_NAME = 57;

    private static final int RTEXT_FILTER_SKIP_STATS = 8;

    public static List<NetworkLink> all() {
        NetlinkBody body = new NetlinkBody().putInts(0, 0, 0, 0).put(IFLA_EXT_MASK, RTEXT_FILTER_SKIP_STATS);
        try (NetlinkSocket socket = NetlinkSocket.route()) {
            return socket.dump("interfaces", RTM_GETLINK, body.bytes()).stream()
                    .map(NetworkLink::of)
                    .toList();
        }
    }

    private static NetworkLink of(NetlinkMessage message) {
        NetlinkMessage.Attributes attributes = message.attributes(IFINFOMSG_BYTES);
        NetlinkMessage.Attributes info = attributes.nested(IFLA_LINKINFO);
        Optional<String> kind = info.text(IFLA_INFO_KIND);
        // IFLA_LINK is ignored for veth and netkit, where it names the other end of the pair instead of a parent.
        boolean isPair = List.of("veth", "netkit").contains(kind.orElse(""));
        boolean isMember = info.text(IFLA_INFO_SLAVE_KIND).orElse("").equals("bond");
        byte[] state = info.nested(IFLA_INFO_SLAVE_DATA).bytes(IFLA_BOND_SLAVE_STATE);
        int index = message.body().getInt(4);
        int lower = isPair || attributes.has(IFLA_LINK_NETNSID) ? 0 : attributes.getInt(IFLA_LINK);
        return new NetworkLink(
                index,
                attributes.text(IFLA_IFNAME).orElse(""),
                message.body().getShort(2) & 0xffff,
                kind,
                mac(attributes.bytes(IFLA_ADDRESS)),
                attributes.getInt(IFLA_MTU),
                lower == index ? 0 : lower,
                attributes.getInt(IFLA_MASTER),
                (message.body().getInt(8) & (IFF_UP | IFF_RUNNING)) == (IFF_UP | IFF_RUNNING),
                isMember && state.length > 0 && state[0] != 0,
                attributes.text(IFLA_PARENT_DEV_BUS_NAME));
    }

    private static long mac(byte[] address) {
        long mac = 0;
        for (int i = 5; i >= 0 && address.length == 6; i--) {
            mac = mac << 8 | address[i] & 0xff;
        }
        return mac;
    }

    /** Whether this interface is directly above {@code other}, like a VLAN on its parent or a bond on a member. */
    public boolean isStackedOn(NetworkLink other) {
        return lower == other.index || other.master == index;
    }

    /** Returns the interfaces that are stacked on this one, directly or indirectly, ordered from the bottom up. */
    public Set<NetworkLink> upperLinks(Collection<NetworkLink> all) {
        Set<NetworkLink> uppers = new LinkedHashSet<>();
        addUppers(all, uppers);
        return uppers;
    }

    private void addUppers(Collection<NetworkLink> all, Set<NetworkLink> uppers) {
        all.stream()
                .filter(upper -> upper.isStackedOn(this))
                .filter(uppers::add)
                .forEach(upper -> upper.addUppers(all, uppers));
    }

    public boolean isKind(String name) {
        return kind.filter(name::equals).isPresent();
    }
}
