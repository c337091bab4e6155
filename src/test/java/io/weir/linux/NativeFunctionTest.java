package io.weir.linux;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.linux.bpf.BpfObject;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

class NativeFunctionTest {

    private static final NativeFunction ATOI = NativeFunction.libc("atoi", JAVA_INT, ADDRESS);

    @Test
    void a_variadic_function_can_be_called_with_seven_arguments_of_mixed_types() {
        NativeFunction format = NativeFunction.libc(
                "snprintf", JAVA_INT, ADDRESS, JAVA_LONG, ADDRESS, JAVA_INT, JAVA_LONG, ADDRESS, JAVA_INT);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment text = arena.allocate(64);
            format.call(text, 64L, arena.allocateFrom("%d %ld %s %d"), -1, 1L << 40, arena.allocateFrom("six"), -7);
            assertThat(text.getString(0)).isEqualTo("-1 1099511627776 six -7");
        }
    }

    @Test
    void java_strings_and_heap_segments_can_be_passed_to_a_native_function() {
        MemorySegment text = NativeFunction.struct(7);
        NativeFunction.libc("strcpy", ADDRESS, ADDRESS, ADDRESS).run(text, "123456");
        assertThat(text.getString(0)).isEqualTo("123456");
        assertThat(ATOI.call(text)).isEqualTo(123456);
    }

    @Test
    void a_libbpf_error_includes_the_libbpf_log() {
        assertThatThrownBy(() -> BpfObject.open("junk", new byte[100])).hasMessageContaining("libbpf: ");
    }

    @Test
    void a_native_call_returns_the_result_of_the_function_or_a_negative_errno() {
        // A 64-bit result must not be truncated.
        assertThat(NativeFunction.libc("labs", JAVA_LONG, JAVA_LONG).callErrno(-1L << 40))
                .isEqualTo(1L << 40);
        assertThat(NativeFunction.libc("htonl", JAVA_INT, JAVA_INT).call(-1)).isEqualTo(-1);
        assertThat(NativeFunction.libc("eventfd", JAVA_INT, JAVA_INT, JAVA_INT).callErrno(0, -1))
                .isEqualTo(-Errno.EINVAL);
    }

    @Test
    void a_native_call_with_wrong_arguments_or_freed_memory_fails_before_the_function_runs() {
        MemorySegment freed;
        try (Arena arena = Arena.ofConfined()) {
            freed = arena.allocateFrom("1");
        }
        assertThatThrownBy(() -> ATOI.call(freed)).hasMessage("calling atoi");
        assertThatThrownBy(() -> ATOI.call(1)).hasMessage("calling atoi");
        assertThatThrownBy(ATOI::call).hasRootCauseMessage("it takes 1 arguments, not 0");
    }
}
