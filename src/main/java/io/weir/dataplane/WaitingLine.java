package io.weir.dataplane;

import io.weir.libbpf.BpfException;
import io.weir.libbpf.Interfaces;
import io.weir.libbpf.SlowPair;
import io.weir.libbpf.TcDirection;
import io.weir.libbpf.TcFilter;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.stream.Stream;
import java.util.zip.CRC32;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A slow pair of interfaces through which packets go round, because a program can keep none. It belongs to the data path: it stays
 * when the process ends, and {@code weir detach} removes it.
 */
final class WaitingLine {

    private static final Logger LOG = LoggerFactory.getLogger(WaitingLine.class);

    /** The kind of record for these interfaces. */
    static final String KIND = "waiting-line";

    /** What goes round. */
    enum Use {
        /**
         * Later fragments, until the first one of their datagram has come: {@code bpf/wait.h}. More rounds would find that sooner,
         * and cost more of a processor while none comes: one takes about 2 µs.
         */
        FRAGMENTS(
                0,
                20_000,
                BpfObjects.WAIT,
                "datagrams whose fragments arrive in another order than they were sent are lost"),
        /** The tick of {@code bpf/tick.h}. */
        TICK(2, 20, BpfObjects.TICK, "clients that say nothing get no target from a proxy with SNI routes");

        private final int firstName;
        private final int roundsPerSecond;
        private final String program;
        private final String without;

        Use(int firstName, int roundsPerSecond, String program, String without) {
            this.firstName = firstName;
            this.roundsPerSecond = roundsPerSecond;
            this.program = program;
            this.without = without;
        }
    }

    /** Never reached: the data path lets 512 fragments wait, and none is larger than 64 KiB. */
    private static final int ROOM = 64 << 20;

    private final Use use;
    private final HostRecord record;
    private final BpfObjects objects;

    /** The interface by which packets begin to wait; 0 if there is none. */
    private int first;

    /** @param objects the loaded data path */
    WaitingLine(Use use, HostRecord record, BpfObjects objects) {
        this.use = use;
        this.record = record;
        this.objects = objects;
    }

    /** Makes the interfaces again if somebody has removed them. */
    void repair() {
        if (first != 0 && Interfaces.name(first).isEmpty()) {
            open();
        }
    }

    /** Creates the interfaces, or takes over those of an earlier process. */
    void open() {
        String name = name(record);
        try {
            record.add(List.of(new HostRecord.Entry(KIND, name + use.firstName, "")));
            SlowPair pair = SlowPair.open(name + use.firstName, name + (use.firstName + 1), use.roundsPerSecond, ROOM);
            TcFilter.createClsact(pair.second());
            TcHook.filter(pair.second(), TcDirection.INGRESS).attach(objects.program(use.program));
            announce(pair.first());
        } catch (BpfException refused) {
            announce(0);
            LOG.warn("{}: {}", use.without, KernelErrors.translate(refused).getMessage());
        }
    }

    /** Whether a record names an interface of its own data path. */
    static boolean isPossible(HostRecord record, HostRecord.Entry entry) {
        return Stream.of(Use.values()).anyMatch(use -> entry.subject().equals(name(record) + use.firstName));
    }

    /** @return what was removed */
    static List<String> remove(HostRecord record) {
        List<HostRecord.Entry> entries = record.entries(KIND);
        entries.forEach(entry -> {
            SlowPair.remove(entry.subject());
            record.remove(entry);
        });
        return entries.stream()
                .map(entry -> "removed the interface " + entry.subject())
                .toList();
    }

    /** Tells the data path of the interface. For fragments, also sets the number of those that wait to 0. */
    private void announce(int interfaceIndex) {
        first = interfaceIndex;
        if (use == Use.TICK) {
            DelayedBinding.tickBy(objects, interfaceIndex);
            return;
        }
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment line = NodeAbi.WaitingLine.LAYOUT.allocate(arena);
            NodeAbi.WaitingLine.INTERFACE.set(line, interfaceIndex);
            objects.map(MapShape.WAITING_LINES).update(arena.allocate(4, 4), line);
        }
    }

    /** An interface name has at most 15 characters. Each data path of a host has its own pair. */
    private static String name(HostRecord record) {
        CRC32 path = new CRC32();
        path.update(record.pinPath().toString().getBytes(StandardCharsets.UTF_8));
        return "weir-%08x-".formatted(path.getValue());
    }
}
