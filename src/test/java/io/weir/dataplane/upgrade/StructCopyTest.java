package io.weir.dataplane.upgrade;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowRecords;
import io.weir.linux.bpf.Btf;
import io.weir.testing.Clang;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Set;
import org.junit.jupiter.api.Test;

class StructCopyTest {

    private static final Btf OLD_TYPES = Btf.ofObject(Clang.compileBpf("""
            struct flow {
                unsigned short address_delta;
                unsigned short port_delta;
                unsigned int target;
                unsigned int proxy;
                unsigned char flags;
                unsigned char gone[3];
            };
            struct flow before;
            """));

    @Test
    void a_field_keeps_its_value_when_it_is_migrated_to_a_narrower_type() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment oldRecord = arena.allocate(16, 8);
            oldRecord.set(ValueLayout.JAVA_INT, 4, 16_383);
            oldRecord.set(ValueLayout.JAVA_INT, 8, 0x654321);
            oldRecord.set(ValueLayout.JAVA_BYTE, 12, (byte) FlowAbi.FLOW_CLOSED_BY_TARGET);
            MemorySegment newRecord = FlowAbi.Flow.LAYOUT.allocate(arena);
            StructCopy.of(OLD_TYPES.struct("flow").orElseThrow(), FlowAbi.Flow.LAYOUT, Set.of())
                    .copy(oldRecord, 16, newRecord, newRecord.byteSize(), 1);
            assertThat(FlowAbi.Flow.TARGET.getInt(newRecord)).isEqualTo(16_383);
            assertThat(FlowRecords.proxy(newRecord)).isEqualTo(0x654321);
            assertThat(FlowAbi.Flow.FLAGS.getInt(newRecord)).isEqualTo(FlowAbi.FLOW_CLOSED_BY_TARGET);
            assertThat(FlowAbi.Flow.CREATED.get(newRecord)).isZero();
        }
    }
}
