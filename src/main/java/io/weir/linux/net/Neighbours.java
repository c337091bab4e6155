package io.weir.linux.net;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;

/**
 * The kernel's neighbour tables (ARP and neighbour discovery), in the network namespace of the thread that opened this.
 *
 * <p>The kernel keeps a managed neighbour's MAC address known by itself: it asks when the address is unknown, and asks
 * again when it has not been confirmed for a while, without any packet that needs it (NTF_EXT_MANAGED, Linux 5.16).
 */
public final class Neighbours implements AutoCloseable {

    static final int RTM_NEWNEIGH = 28;
    static final int RTM_DELNEIGH = 29;
    private static final int RTM_GETNEIGH = 30;

    /** Bytes of struct ndmsg. */
    private static final int HEADER = 12;

    private static final int NDA_DST = 1;
    private static final int NDA_LLADDR = 2;
    private static final int NDA_CACHEINFO = 3;
    private static final int NDA_PROTOCOL = 12;
    private static final int NDA_FLAGS_EXT = 15;

    private static final int NTF_USE = 1;
    private static final int NTF_EXT_LEARNED = 1 << 4;
    private static final int NTF_EXT_MANAGED = 1;

    private static final int NUD_INCOMPLETE = 0x01;
    private static final int NUD_REACHABLE = 0x02;
    private static final int NUD_STALE = 0x04;
    private static final int NUD_PROBE = 0x10;
    private static final int NUD_FAILED = 0x20;
    private static final int NUD_NOARP = 0x40;
    private static final int NUD_PERMANENT = 0x80;

    /** The kernel tells ages in this unit on all architectures (USER_HZ). */
    private static final int TICKS_A_SECOND = 100;

    private final NetlinkSocket socket = NetlinkSocket.route();

    /**
     * An entry of the tables.
     *
     * @param address 4 or 16 bytes, network order
     * @param mac the MAC address; empty while it is unknown
     * @param protocol who made the entry, as RTPROT_*; 0 if unknown
     * @param isManaged whether the kernel keeps its MAC address known by itself
     * @param isFixed whether the kernel never asks for its MAC address: somebody has set it, or the link has none
     * @param isLearned whether a program keeps it
     * @param isUnresolved whether the kernel has asked for its MAC address, and has got none
     * @param confirmed how many seconds ago its MAC address was confirmed; empty if the kernel is not sure of it now
     */
    public record Entry(
            int interfaceIndex,
            byte[] address,
            byte[] mac,
            int protocol,
            boolean isManaged,
            boolean isFixed,
            boolean isLearned,
            boolean isUnresolved,
            OptionalInt confirmed) {}

    /** All entries. */
    public List<Entry> all() {
        return socket.list("neighbours", RTM_GETNEIGH, new byte[HEADER]).stream()
                .map(Neighbours::entry)
                .filter(entry -> entry.address().length > 0)
                .toList();
    }

    /** Whether the kernel has asked for a neighbour's MAC address, and has got none. */
    public boolean isUnresolved(byte[] address) {
        return all().stream().anyMatch(entry -> entry.isUnresolved() && Arrays.equals(entry.address(), address));
    }

    static Entry entry(NetlinkMessage message) {
        NetlinkMessage.Attributes attributes = message.attributes(HEADER);
        int state = message.body().getShort(8);
        byte[] protocol = attributes.bytes(NDA_PROTOCOL);
        return new Entry(
                message.body().getInt(4),
                attributes.bytes(NDA_DST),
                attributes.bytes(NDA_LLADDR),
                protocol.length == 0 ? 0 : protocol[0] & 0xff,
                (attributes.number(NDA_FLAGS_EXT) & NTF_EXT_MANAGED) != 0,
                (state & (NUD_PERMANENT | NUD_NOARP)) != 0,
                (message.body().get(10) & NTF_EXT_LEARNED) != 0,
                (state & (NUD_INCOMPLETE | NUD_FAILED)) != 0,
                (state & NUD_REACHABLE) != 0 && attributes.has(NDA_CACHEINFO)
                        ? OptionalInt.of(attributes.number(NDA_CACHEINFO) / TICKS_A_SECOND)
                        : OptionalInt.empty());
    }

    /** Has the kernel treat a neighbour as if a packet were sent to it. That would undo a fixed, managed or learned entry. */
    public void use(int interfaceIndex, byte[] address) {
        socket.change(
                "asking a neighbour",
                RTM_NEWNEIGH,
                NetlinkMessage.NLM_F_CREATE,
                entry(interfaceIndex, address, 0, NTF_USE, 0));
    }

    /**
     * Makes a neighbour managed, and asks for its MAC address if that is unknown. Without NTF_EXT_LEARNED, a full table
     * would lose it. A kernel before 5.16 only asks.
     *
     * @param protocol to mark the entry with
     */
    public void manage(int interfaceIndex, byte[] address, int protocol) {
        NetlinkBody entry = entry(interfaceIndex, address, 0, NTF_USE | NTF_EXT_LEARNED, protocol)
                .put(NDA_FLAGS_EXT, NTF_EXT_MANAGED);
        socket.change(
                "managing a neighbour",
                RTM_NEWNEIGH,
                NetlinkMessage.NLM_F_CREATE | NetlinkMessage.NLM_F_REPLACE,
                entry);
    }

    /**
     * Asks a managed neighbour whether it still has its MAC address. Until it answers, the address stays in use. The
     * kernel itself asks again after 15 to 45 seconds.
     */
    public void confirm(int interfaceIndex, byte[] address, int protocol) {
        socket.change("asking a neighbour", RTM_NEWNEIGH, 0, entry(interfaceIndex, address, NUD_PROBE, 0, protocol));
        manage(interfaceIndex, address, protocol); // the state can only be set without the flag
    }

    /** Leaves a managed neighbour to the kernel's usual ways: it ages, and is forgotten when nobody needs it. */
    public void release(int interfaceIndex, byte[] address, int protocol) {
        try {
            socket.change(
                    "releasing a neighbour", RTM_NEWNEIGH, 0, entry(interfaceIndex, address, NUD_STALE, 0, protocol));
        } catch (KernelException unresolved) {
            if (unresolved.errno() != Errno.EINVAL) {
                throw unresolved;
            }
            // Without a MAC address there is nothing to age.
            socket.change("removing a neighbour", RTM_DELNEIGH, 0, entry(interfaceIndex, address, 0, 0, protocol));
        }
    }

    /** struct ndmsg with what names the entry. */
    private static NetlinkBody entry(int interfaceIndex, byte[] address, int state, int flags, int protocol) {
        return new NetlinkBody()
                .numbers(Libc.family(address), interfaceIndex, state | flags << 16)
                .put(NDA_DST, address)
                .put(NDA_PROTOCOL, new byte[] {(byte) protocol});
    }

    @Override
    public void close() {
        socket.close();
    }
}
