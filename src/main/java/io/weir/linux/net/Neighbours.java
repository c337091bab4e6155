package io.weir.linux.net;

import static io.weir.linux.net.NetlinkMessage.NLM_F_CREATE;
import static io.weir.linux.net.NetlinkMessage.NLM_F_REPLACE;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.Libc;
import java.util.Arrays;
import java.util.List;
import java.util.OptionalInt;

/**
 * The kernel's ARP and NDP tables, in the network namespace of the thread that created this object.
 *
 * <p>A "managed" neighbour is one whose MAC address the kernel keeps resolved, even without traffic (NTF_EXT_MANAGED,
 * Linux 5.16).
 */
public final class Neighbours implements AutoCloseable {

    static final int RTM_NEWNEIGH = 28;
    static final int RTM_DELNEIGH = 29;
    private static final int RTM_GETNEIGH = 30;

    private static final int NDMSG_BYTES = 12;

    private static final int NDA_DST = 1;
    private static final int NDA_LLADDR = 2;
    private static final int NDA_CACHEINFO = 3;
    private static final int NDA_PROTOCOL = 12;
    private static final int NDA_FLAGS_EXT = 15;

    private static final int NTF_USE = 1;
    private static final int NTF_EXT_LEARNED = 1 << 4;
    private static final int NTF_EXT_MANAGED = 1;

    private static final int NUD_NONE = 0;
    private static final int NUD_INCOMPLETE = 0x01;
    private static final int NUD_REACHABLE = 0x02;
    private static final int NUD_STALE = 0x04;
    private static final int NUD_PROBE = 0x10;
    private static final int NUD_FAILED = 0x20;
    private static final int NUD_NOARP = 0x40;
    private static final int NUD_PERMANENT = 0x80;

    /** The kernel reports the age of an ARP or NDP entry in hundredths of a second. */
    private static final int USER_HZ = 100;

    private final NetlinkSocket socket = NetlinkSocket.route();

    /**
     * An entry of the kernel's ARP or NDP table.
     *
     * @param address 4 or 16 bytes in network order
     * @param mac the MAC address; empty while it is unknown
     * @param protocol the entry's creator (RTPROT_*); 0 if unknown
     * @param isManaged whether the kernel keeps the entry resolved by itself
     * @param isStatic whether the kernel never resolves the entry, because it is permanent or the link has no ARP
     * @param isLearned whether a program maintains the entry (NTF_EXT_LEARNED)
     * @param isUnresolved whether resolution is still in progress, or has failed
     * @param isIncomplete whether resolution is still in progress
     * @param ageSeconds seconds since the MAC address was confirmed; empty unless the entry is reachable
     */
    public record Entry(
            int interfaceIndex,
            byte[] address,
            byte[] mac,
            int protocol,
            boolean isManaged,
            boolean isStatic,
            boolean isLearned,
            boolean isUnresolved,
            boolean isIncomplete,
            OptionalInt ageSeconds) {}

    public List<Entry> all() {
        return socket.dump("neighbours", RTM_GETNEIGH, new byte[NDMSG_BYTES]).stream()
                .map(Neighbours::entry)
                .filter(entry -> entry.address().length > 0)
                .toList();
    }

    public boolean isUnresolved(byte[] address) {
        return all().stream().anyMatch(entry -> entry.isUnresolved() && Arrays.equals(entry.address(), address));
    }

    static Entry entry(NetlinkMessage message) {
        NetlinkMessage.Attributes attributes = message.attributes(NDMSG_BYTES);
        int state = message.body().getShort(8);
        byte[] protocol = attributes.bytes(NDA_PROTOCOL);
        return new Entry(
                message.body().getInt(4),
                attributes.bytes(NDA_DST),
                attributes.bytes(NDA_LLADDR),
                protocol.length == 0 ? 0 : protocol[0] & 0xff,
                (attributes.getInt(NDA_FLAGS_EXT) & NTF_EXT_MANAGED) != 0,
                (state & (NUD_PERMANENT | NUD_NOARP)) != 0,
                (message.body().get(10) & NTF_EXT_LEARNED) != 0,
                (state & (NUD_INCOMPLETE | NUD_FAILED)) != 0,
                (state & NUD_INCOMPLETE) != 0,
                (state & NUD_REACHABLE) != 0 && attributes.has(NDA_CACHEINFO)
                        ? OptionalInt.of(attributes.getInt(NDA_CACHEINFO) / USER_HZ)
                        : OptionalInt.empty());
    }

    /**
     * Starts ARP or NDP resolution. As a side effect, the kernel clears the neighbour entry's permanent, managed and
     * learned flags.
     */
    public void resolve(int interfaceIndex, byte[] address) {
        socket.change("probing a neighbour", RTM_NEWNEIGH, NLM_F_CREATE, entry(interfaceIndex, address, 0, NTF_USE, 0));
    }

    /**
     * Repeats the request of an incomplete entry now, instead of after the kernel's retransmission time. Packets that
     * wait for the neighbour stay queued. Has the side effects of {@link #resolve}.
     */
    public void restartResolution(int interfaceIndex, byte[] address) {
        // The kernel ignores resolve() for an incomplete entry, and deleting the entry would drop the queued packets.
        NetlinkBody reset = entry(interfaceIndex, address, NUD_NONE, 0, 0);
        socket.change("resetting a neighbour", RTM_NEWNEIGH, NLM_F_CREATE, reset);
        resolve(interfaceIndex, address);
    }

    /**
     * Asks the kernel to resolve a neighbour's MAC address and keep it up to date. Kernels before 5.16 resolve it only
     * once. The entry gets the flag NTF_EXT_LEARNED, so that it is not evicted when the neighbour table is full.
     *
     * @param protocol the routing protocol id (RTPROT_*) that marks the entry as ours
     */
    public void manage(int interfaceIndex, byte[] address, int protocol) {
        NetlinkBody entry = entry(interfaceIndex, address, 0, NTF_USE | NTF_EXT_LEARNED, protocol)
                .put(NDA_FLAGS_EXT, NTF_EXT_MANAGED);
        socket.change("managing a neighbour", RTM_NEWNEIGH, NLM_F_CREATE | NLM_F_REPLACE, entry);
    }

    /**
     * Revalidates a managed neighbour's MAC address now, instead of waiting 15 to 45 seconds for the kernel to do so.
     * The cached MAC address stays in use during the probe.
     */
    public void confirm(int interfaceIndex, byte[] address, int protocol) {
        probe(interfaceIndex, address, protocol);
        manage(interfaceIndex, address, protocol); // probe() clears the managed flag, so set it again
    }

    /**
     * Sends an ARP or NDP probe to verify a neighbour's cached MAC address. The entry is unconfirmed until the
     * neighbour answers.
     */
    public void probe(int interfaceIndex, byte[] address, int protocol) {
        socket.change("probing a neighbour", RTM_NEWNEIGH, 0, entry(interfaceIndex, address, NUD_PROBE, 0, protocol));
    }

    /** Stops the kernel from refreshing a neighbour entry, so that the entry expires when it is unused. */
    public void release(int interfaceIndex, byte[] address, int protocol) {
        try {
            socket.change(
                    "releasing a neighbour", RTM_NEWNEIGH, 0, entry(interfaceIndex, address, NUD_STALE, 0, protocol));
        } catch (KernelException unresolved) {
            if (unresolved.errno() != Errno.EINVAL) {
                throw unresolved;
            }
            // The entry has no MAC address, so the kernel refused to mark it as stale. Delete the entry instead.
            socket.change("removing a neighbour", RTM_DELNEIGH, 0, entry(interfaceIndex, address, 0, 0, protocol));
        }
    }

    private static NetlinkBody entry(int interfaceIndex, byte[] address, int state, int flags, int protocol) {
        return new NetlinkBody()
                .putInts(Libc.family(address), interfaceIndex, state | flags << 16)
                .put(NDA_DST, address)
                .put(NDA_PROTOCOL, new byte[] {(byte) protocol});
    }

    @Override
    public void close() {
        socket.close();
    }
}
