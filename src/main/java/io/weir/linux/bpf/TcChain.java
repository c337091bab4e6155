package io.weir.linux.bpf;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;

import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import io.weir.linux.NativeFunction;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.util.ArrayList;
import java.util.List;

/** The TC programs of an interface in one direction, in the order they run (TCX, kernel 6.6 or newer). */
public final class TcChain {

    /** The maximum number of attached programs to query. Real interfaces have far fewer. */
    private static final int MAX_PROGRAMS = 16;

    private static final NativeFunction QUERY =
            NativeFunction.libbpfInt("bpf_prog_query", JAVA_INT, JAVA_INT, JAVA_INT, ADDRESS, ADDRESS, ADDRESS);

    private TcChain() {}

    /**
     * Lists the programs that run before a given program.
     *
     * @param id the id of the given program
     * @return each program's id and name, in execution order
     */
    public static List<String> ahead(int interfaceIndex, TcDirection direction, int id) {
        List<String> ahead = new ArrayList<>();
        for (int other : programs(interfaceIndex, direction)) {
            if (other == id) {
                return ahead;
            }
            ahead.add(other + " (" + name(other) + ")");
        }
        return List.of();
    }

    private static int[] programs(int interfaceIndex, TcDirection direction) {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment ids = arena.allocate(JAVA_INT, MAX_PROGRAMS);
            MemorySegment count = arena.allocateFrom(JAVA_INT, MAX_PROGRAMS);
            int result = QUERY.call(interfaceIndex, BpfLink.tcxType(direction), 0, MemorySegment.NULL, ids, count);
            // ENOSPC means that there are more programs; the kernel still returns those that fit.
            return result < 0 && result != -Errno.ENOSPC
                    ? new int[0]
                    : ids.asSlice(0, 4L * Math.min(MAX_PROGRAMS, count.get(JAVA_INT, 0)))
                            .toArray(JAVA_INT);
        }
    }

    /** Returns the name of the program with this id, or "gone" if the program has just been unloaded. */
    private static String name(int program) {
        try (BpfProgram opened = BpfProgram.ofId(program)) {
            return opened.info().name();
        } catch (KernelException gone) {
            return "gone";
        }
    }
}
