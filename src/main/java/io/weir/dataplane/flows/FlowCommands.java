package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.FlowCommandAbi.FlowOrder;
import io.weir.dataplane.abi.MapShape;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfMap;
import io.weir.linux.bpf.MappedArray;
import io.weir.model.Flow;
import io.weir.stats.Cursor;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.List;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;

/**
 * Reads and modifies flows through a BPF program, because direct writes would race with packet processing. Thread-safe.
 */
public final class FlowCommands implements AutoCloseable {

    private final BpfObjects objects;
    private final BpfMap state;
    private final MappedArray commands;

    /** @param objects the loaded programs, which must outlive this object */
    public FlowCommands(BpfObjects objects) {
        this.objects = objects;
        this.state = objects.map(MapShape.SHADOW_STATE);
        this.commands = objects.map(MapShape.FLOW_ORDERS).map();
    }

    /**
     * Starts a batch of commands, for use by one thread.
     *
     * @param encoder writes the command for one item into a zeroed array, just before the command is sent
     * @param results receives each item with its {@code enum order_result}
     */
    public <T> Batch<T> batch(BiConsumer<T, byte[]> encoder, ObjIntConsumer<T> results) {
        return new Batch<>(
                encoder, (item, bytes, start) -> results.accept(item, bytes[start + FlowOrder.RESULT.offset()]));
    }

    public <T> void runAll(List<T> items, BiConsumer<T, byte[]> encoder) {
        runAll(items, encoder, (_, _) -> {});
    }

    <T> void runAll(List<T> items, BiConsumer<T, byte[]> encoder, ObjIntConsumer<T> results) {
        Batch<T> batch = batch(encoder, results);
        batch.addAll(items);
        batch.run();
    }

    /**
     * Asks the BPF program to delete the flows. Deleting them from Java could race with a packet and count the same
     * close twice.
     */
    public void delete(List<Flow> flows) {
        runAll(flows, (flow, command) -> {
            int protocol = flow.protocol().number();
            FlowCommandCodec.writeEndpoints(command, flow.client(), flow.vip(), flow.target(), protocol);
            FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_END);
        });
    }

    /** Looks up the keys in batches, and passes each flow found to the visitor, in order. */
    void read(List<Cursor> keys, Consumer<StoredFlow> visitor) {
        StoredFlow record = new StoredFlow();
        // Batching avoids a system call and a copy of a whole hash bucket for each key.
        Batch<Cursor> batch = new Batch<>(
                (key, command) -> {
                    FlowCommandCodec.writeKey(
                            command, key.client(), key.vip(), key.protocol().number());
                    FlowOrder.WORK.set(command, FlowCommandAbi.ORDER_READ);
                },
                (_, bytes, start) -> {
                    if (record.loadResponse(bytes, start)) {
                        visitor.accept(record);
                    }
                });
        batch.addAll(keys);
        batch.run();
    }

    /** Returns the BPF clock, in jiffies. */
    public long now() {
        run(new byte[0], 0);
        return FlowCommandAbi.ShadowState.JIFFIES.get(state.get(0));
    }

    /** Runs the commands in the array, and overwrites each command with the data path's response. */
    private synchronized void run(byte[] bytes, int count) {
        int length = count * commands.stride();
        MemorySegment memory = commands.values(count);
        MemorySegment.copy(bytes, 0, memory, ValueLayout.JAVA_BYTE, 0, length);
        if (count < commands.entries()) {
            FlowOrder.WORK.set(commands.value(count), FlowCommandAbi.ORDER_NOTHING);
        }
        objects.program(BpfObjects.FLOW_COMMANDS).run();
        MemorySegment.copy(memory, ValueLayout.JAVA_BYTE, 0, bytes, 0, length);
    }

    private interface ResponseHandler<T> {
        void accept(T item, byte[] responses, int offset);
    }

    public final class Batch<T> {
        private final BiConsumer<T, byte[]> encoder;
        private final ResponseHandler<T> responses;

        /** An array, because the C1 compiler cannot inline the methods of List. */
        private final Object[] items = new Object[commands.entries()];

        private int count;
        private byte[] buffer = new byte[0];

        private Batch(BiConsumer<T, byte[]> encoder, ResponseHandler<T> responses) {
            this.encoder = encoder;
            this.responses = responses;
        }

        public void add(T item) {
            items[count++] = item;
            if (count == items.length) {
                run();
            }
        }

        @SuppressWarnings("unchecked") // the array holds only the list's elements
        private void addAll(List<T> more) {
            for (Object item : more.toArray()) {
                add((T) item);
            }
        }

        @SuppressWarnings("unchecked") // add() stores only items of type T
        public void run() {
            if (count == 0) {
                return;
            }
            int stride = commands.stride();
            if (buffer.length < count * stride) {
                buffer = new byte[count * stride];
            }
            byte[] zeros = new byte[stride];
            byte[] command = new byte[stride];
            for (int i = 0; i < count; i++) {
                System.arraycopy(zeros, 0, command, 0, stride); // Arrays.fill is slow without the C2 JIT
                encoder.accept((T) items[i], command);
                System.arraycopy(command, 0, buffer, i * stride, stride);
            }
            FlowCommands.this.run(buffer, count);
            for (int i = 0; i < count; i++) {
                responses.accept((T) items[i], buffer, i * stride);
            }
            count = 0;
        }
    }

    @Override
    public void close() {
        commands.close();
    }
}
