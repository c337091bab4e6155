package io.weir.dataplane.flows;

import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.OrderAbi;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.libbpf.BpfMap;
import io.weir.libbpf.BpfProgram;
import io.weir.libbpf.MappedArray;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/**
 * Gives the data path orders about single flows, and returns the result of each. Only the kernel knows which flows
 * there are at that moment. Any thread may do so; the orders of two threads do not mix.
 */
public final class FlowOrders implements AutoCloseable {

    private final BpfProgram program;
    private final BpfMap state;
    private final MappedArray orders;

    /** @param objects closed after this */
    public FlowOrders(BpfObjects objects) {
        this.program = objects.program(BpfObjects.ORDER);
        this.state = objects.map(MapShape.SHADOW_STATE);
        this.orders = objects.map(MapShape.FLOW_ORDERS).map();
    }

    /**
     * A batch of orders, for one thread.
     *
     * @param results gets enum order_result
     * @param <T> the caller's subject of an order
     */
    public <T> Batch<T> batch(ObjIntConsumer<T> results) {
        return new Batch<>(results);
    }

    /** The programs' clock. */
    public long now() {
        run(new byte[0]);
        try (Arena arena = Arena.ofConfined()) {
            return OrderAbi.ShadowState.JIFFIES.get(state.element(arena));
        }
    }

    /** @param given orders that follow each other; the data path's answers replace them */
    private synchronized void run(byte[] given) {
        int count = given.length / orders.stride();
        MemorySegment memory = orders.values(count);
        MemorySegment.copy(given, 0, memory, ValueLayout.JAVA_BYTE, 0, given.length);
        if (count < orders.entries()) {
            OrderAbi.FlowOrder.WORK.set(orders.value(count), OrderAbi.ORDER_NOTHING);
        }
        program.run(BpfObjects.RUN);
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, 0, given, 0, given.length);
    }

    /** Orders that are given many at a time. */
    public final class Batch<T> {
        private final ObjIntConsumer<T> results;
        private final List<T> subjects = new ArrayList<>();
        private final List<Consumer<byte[]>> pending = new ArrayList<>();

        private Batch(ObjIntConsumer<T> results) {
            this.results = results;
        }

        /** @param fill writes the order, which is zero; may be called later, but before {@link #run} returns */
        public void add(T about, Consumer<byte[]> fill) {
            subjects.add(about);
            pending.add(fill);
            if (pending.size() == orders.entries()) {
                run();
            }
        }

        /** Gives the orders that are left. */
        public void run() {
            if (pending.isEmpty()) {
                return;
            }
            int stride = orders.stride();
            byte[] all = new byte[pending.size() * stride];
            for (int i = 0; i < pending.size(); i++) {
                byte[] order = new byte[stride];
                pending.get(i).accept(order);
                System.arraycopy(order, 0, all, i * stride, stride);
            }
            FlowOrders.this.run(all);
            for (int i = 0; i < pending.size(); i++) {
                results.accept(subjects.get(i), (int) OrderAbi.FlowOrder.RESULT.get(all, i * stride, 0));
            }
            subjects.clear();
            pending.clear();
        }
    }

    @Override
    public void close() {
        orders.close();
    }
}
