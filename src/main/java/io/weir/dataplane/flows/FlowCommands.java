package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.BpfProgram;
import io.weir.linux.bpf.MappedArray;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.ObjIntConsumer;

/**
 * Gives the data path orders about single flows, and returns the result of each. Only the kernel knows which flows
 * there are at that moment. Any thread may do so; the orders of two threads do not mix.
 */
public final class FlowCommands implements AutoCloseable {

    private final BpfProgram program;
    private final BpfMap state;
    private final MappedArray orders;

    /** @param objects closed after this */
    public FlowCommands(BpfObjects objects) {
        this.program = objects.program(BpfObjects.ORDER);
        this.state = objects.map(MapShape.SHADOW_STATE);
        this.orders = objects.map(MapShape.FLOW_ORDERS).map();
    }

    /**
     * A batch of orders, for one thread.
     *
     * @param fill writes the order about a subject into zeroed bytes, just before it is given
     * @param results gets enum order_result
     * @param <T> the caller's subject of an order
     */
    public <T> Batch<T> batch(BiConsumer<T, byte[]> fill, ObjIntConsumer<T> results) {
        return new Batch<>(fill, results);
    }

    /** Gives an order about each subject, and ignores the results. */
    public <T> void runAll(List<T> subjects, BiConsumer<T, byte[]> fill) {
        Batch<T> batch = batch(fill, (_, _) -> {});
        subjects.forEach(batch::add);
        batch.run();
    }

    /** The programs' clock. */
    public long now() {
        run(new byte[0]);
        try (Arena arena = Arena.ofConfined()) {
            return FlowCommandAbi.ShadowState.JIFFIES.get(state.element(arena));
        }
    }

    /** @param given orders that follow each other; the data path's answers replace them */
    private synchronized void run(byte[] given) {
        int count = given.length / orders.stride();
        MemorySegment memory = orders.values(count);
        MemorySegment.copy(given, 0, memory, ValueLayout.JAVA_BYTE, 0, given.length);
        if (count < orders.entries()) {
            FlowCommandAbi.FlowOrder.WORK.set(orders.value(count), FlowCommandAbi.ORDER_NOTHING);
        }
        program.run(BpfObjects.RUN);
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, 0, given, 0, given.length);
    }

    /** Orders that are given many at a time. */
    public final class Batch<T> {
        private final BiConsumer<T, byte[]> fill;
        private final ObjIntConsumer<T> results;
        private final List<T> subjects = new ArrayList<>();

        private Batch(BiConsumer<T, byte[]> fill, ObjIntConsumer<T> results) {
            this.fill = fill;
            this.results = results;
        }

        public void add(T subject) {
            subjects.add(subject);
            if (subjects.size() == orders.entries()) {
                run();
            }
        }

        /** Gives the orders that are left. */
        public void run() {
            if (subjects.isEmpty()) {
                return;
            }
            int stride = orders.stride();
            byte[] all = new byte[subjects.size() * stride];
            for (int i = 0; i < subjects.size(); i++) {
                byte[] order = new byte[stride];
                fill.accept(subjects.get(i), order);
                System.arraycopy(order, 0, all, i * stride, stride);
            }
            FlowCommands.this.run(all);
            for (int i = 0; i < subjects.size(); i++) {
                results.accept(subjects.get(i), (int) FlowCommandAbi.FlowOrder.RESULT.get(all, i * stride, 0));
            }
            subjects.clear();
        }
    }

    @Override
    public void close() {
        orders.close();
    }
}
