package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Libbpf;
import io.weir.linux.NativeFunction;
import java.lang.foreign.MemorySegment;
import java.util.Locale;
import java.util.Optional;

/** Queries the XDP program of an interface. */
public final class Xdp {

    // The size and field offsets of libbpf's struct bpf_xdp_query_opts.
    private static final int OPTIONS_BYTES = 32;
    private static final int PROGRAM_ID = 8;
    private static final int DRIVER_PROGRAM_ID = 12;
    private static final int ATTACH_MODE = 24;

    private static final int XDP_ATTACHED_SKB = 2;

    private static final NativeFunction QUERY = NativeFunction.libbpfInt("bpf_xdp_query", JAVA_INT, JAVA_INT, ADDRESS);

    private Xdp() {}

    /** Where the program runs: in the network driver, or later in the kernel's generic receive path. */
    public enum Mode {
        NATIVE,
        GENERIC;

        /** Returns XDP_FLAGS_DRV_MODE or XDP_FLAGS_SKB_MODE (linux/if_link.h). */
        int flag() {
            return this == NATIVE ? 4 : 2;
        }

        public String text() {
            return name().toLowerCase(Locale.ROOT);
        }
    }

    /** The id and mode of an attached XDP program. An offloaded program is reported as native. */
    public record Attached(int programId, Mode mode) {}

    /** Returns the XDP program that is attached to an interface, even if another process attached it. */
    public static Optional<Attached> query(int interfaceIndex) {
        MemorySegment options = Libbpf.options(OPTIONS_BYTES);
        QUERY.check("querying XDP on interface " + interfaceIndex, interfaceIndex, 0, options);
        int mode = options.get(JAVA_BYTE, ATTACH_MODE);
        // The kernel leaves prog_id at 0 if programs are attached in several modes.
        int driverId = options.get(JAVA_INT, DRIVER_PROGRAM_ID);
        int id = driverId != 0 ? driverId : options.get(JAVA_INT, PROGRAM_ID);
        Attached attached = new Attached(id, mode == XDP_ATTACHED_SKB ? Mode.GENERIC : Mode.NATIVE);
        return mode == 0 ? Optional.empty() : Optional.of(attached);
    }
}
