package io.weir.dataplane.host;

import io.weir.linux.net.NetworkInterfaces;
import io.weir.linux.net.RateLimitedVeth;
import io.weir.model.Hashes;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.Stream;

/** The veth pairs that Weir creates for its own use. */
public enum DelayInterfaces {
    FRAGMENTS(0),
    TICK(2),
    /**
     * A veth pair for BPF route lookups, which require an interface with IP forwarding enabled. It carries no packets.
     */
    ROUTES(4);

    /** The label for these veth pairs in the file where Weir records its changes to the host. */
    static final String KIND = "waiting-line";

    /** The veth's queue limit. Weir queues at most 32 MiB (512 fragments of 64 KiB); this is doubled for safety. */
    private static final int QUEUE_BYTES = 64 << 20;

    /** The names of the veth pair's two interfaces end in {@code number} and {@code number + 1}. */
    private final int number;

    DelayInterfaces(int number) {
        this.number = number;
    }

    public RateLimitedVeth open(HostRecord record, int roundsPerSecond) {
        record.add(List.of(new HostRecord.Entry(KIND, name(record, number), "")));
        return RateLimitedVeth.open(name(record, number), name(record, number + 1), roundsPerSecond, QUEUE_BYTES);
    }

    public int openForwarding(HostRecord record) {
        String name = name(record, number);
        if (NetworkInterfaces.index(name).isEmpty() || !Sysctls.isForwarding(name)) {
            record.add(List.of(new HostRecord.Entry(KIND, name, "")));
            RateLimitedVeth.remove(name);
            Sysctls.createForwarding(name, () -> RateLimitedVeth.create(name, name(record, number + 1)));
        }
        return NetworkInterfaces.index(name).orElse(0);
    }

    static boolean isValid(HostRecord record, HostRecord.Entry entry) {
        return Stream.of(values()).anyMatch(pair -> entry.subject().equals(name(record, pair.number)));
    }

    public static void removeAll(HostRecord record, Consumer<String> report) {
        for (HostRecord.Entry entry : record.entries(KIND)) {
            RateLimitedVeth.remove(entry.subject());
            record.remove(entry);
            report.accept("removed the interface " + entry.subject());
        }
    }

    /** Builds an interface name that is unique to the data path, within the kernel's limit of 15 characters. */
    private static String name(HostRecord record, int number) {
        return "weir-%08x-".formatted(Hashes.crc32(record.pins().root().toString())) + number;
    }
}
