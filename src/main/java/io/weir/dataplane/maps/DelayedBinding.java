package io.weir.dataplane.maps;

import io.weir.dataplane.abi.HelloAbi.HelloState;
import io.weir.dataplane.abi.MapShape;
import io.weir.linux.bpf.BpfMap;
import java.lang.foreign.MemorySegment;
import java.security.SecureRandom;
import java.util.Optional;

/**
 * The part of the data path that reads the TLS ClientHello to choose an SNI route. See {@code bpf/sni/bind.h}. It is
 * loaded when the first SNI route is added, and stays until the data path is removed.
 */
public final class DelayedBinding {

    private DelayedBinding() {}

    /**
     * Starts SNI routing. An existing SYN cookie secret is reused, so that handshakes in progress can finish. An
     * existing BPF program is never reused, because an older version may lay out its scratch memory differently.
     *
     * @return an error if the kernel rejects the BPF program; SNI traffic is then dropped
     * @throws io.weir.linux.KernelException on any other failure
     */
    public static Optional<String> start(BpfObjects objects) {
        BpfMap map = objects.map(MapShape.HELLO_STATE);
        MemorySegment state = map.get(0);
        if (HelloState.KEY.get(state, 0) == 0) {
            SecureRandom random = new SecureRandom();
            HelloState.KEY.set(state, 0, random.nextLong() | 1);
            HelloState.KEY.set(state, 1, random.nextLong());
            map.put(0, state);
        }
        Optional<String> refusal = objects.loadError(BpfObjects.HELLO);
        if (refusal.isPresent()) {
            objects.map(MapShape.HELLO_PROGRAM).remove(0);
        } else {
            objects.program(BpfObjects.HELLO).putInto(objects.map(MapShape.HELLO_PROGRAM), 0);
        }
        return refusal;
    }

    /**
     * Tells the data path which veth interface drives the timer for SNI routing (see {@code bpf/sni/tick.h}). Pass 0
     * for none.
     */
    public static void writeTickInterface(BpfObjects objects, int interfaceIndex) {
        BpfMap map = objects.map(MapShape.HELLO_STATE);
        MemorySegment state = map.get(0);
        HelloState.INTERFACE.set(state, interfaceIndex);
        map.put(0, state);
    }
}
