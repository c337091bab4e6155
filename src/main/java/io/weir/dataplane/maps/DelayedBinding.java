package io.weir.dataplane.maps;

import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.Layout;
import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.security.SecureRandom;
import java.util.Optional;

/**
 * The part of the data path that reads hellos for SNI routes, see {@code bpf/sni/bind.h}. It is loaded with the first such route, and
 * stays until the data path is removed.
 */
public final class DelayedBinding {

    private static final Layout STATE = Layout.of("hello_state");
    private static final Field KEY = STATE.field("key");
    private static final Field INTERFACE = STATE.field("interface");

    private DelayedBinding() {}

    /**
     * Loads the program with its maps, and lets the others jump to it. A secret that is there stays: clients hold cookies of it.
     *
     * <p>If the kernel refuses the program, the others drop the packets that they would hand to it, so that no client reaches the
     * targets of another name. The program of an earlier version cannot stay, because the scratch memory may have changed.
     *
     * @return why the kernel refuses the program
     * @throws io.weir.linux.KernelException if loading fails for another reason
     */
    public static Optional<String> start(BpfObjects objects) {
        BpfMap map = objects.map(MapShape.HELLO_STATE);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = map.element(arena);
            if (KEY.get(state, 0) == 0) {
                SecureRandom random = new SecureRandom();
                KEY.set(state, 0, random.nextLong() | 1);
                KEY.set(state, 1, random.nextLong());
                map.update(arena.allocate(4, 4), state);
            }
            Optional<String> refusal = objects.refusal(BpfObjects.HELLO);
            if (refusal.isPresent()) {
                objects.map(MapShape.HELLO_PROGRAM).delete(arena.allocate(4, 4));
            } else {
                objects.program(BpfObjects.HELLO).putInto(objects.map(MapShape.HELLO_PROGRAM), 0);
            }
            return refusal;
        }
    }

    /** @param interfaceIndex by which the tick goes round; 0 if there is none */
    public static void tickBy(BpfObjects objects, int interfaceIndex) {
        BpfMap map = objects.map(MapShape.HELLO_STATE);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment state = map.element(arena);
            INTERFACE.set(state, interfaceIndex);
            map.update(arena.allocate(4, 4), state);
        }
    }
}
