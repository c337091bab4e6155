package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.ObjectFiles;
import io.weir.testing.BpfElf;
import io.weir.testing.BpfElf.Function;
import io.weir.testing.BpfElf.Instruction;
import io.weir.testing.Clang;
import java.io.IOException;
import java.io.InputStream;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Checks that the BPF programs stay well below the verifier's limits: 512 bytes of stack and 8 call frames. Modelled on
 * {@code check_max_stack_depth} in Linux 6.1.
 */
class CallDepthTest {

    /** The allowed stack size. It is below the verifier's limit, to leave room for new code and other compilers. */
    private static final int MAX_BYTES = 384;

    private static final int MAX_FRAMES = 6;

    /** Before Linux 6.9, the verifier rounds each stack frame, even an empty one, up to a multiple of this size. */
    private static final int FRAME_ALIGNMENT = 32;

    private static final int FRAME_POINTER = 10;

    private static final int MOVE_REGISTER = 0xbf;
    private static final int ADD_IMMEDIATE = 0x07;
    private static final int CLASS_LOAD_REGISTER = 1;
    private static final int CLASS_STORE = 2;
    private static final int CLASS_STORE_REGISTER = 3;
    private static final int CLASS_JUMP = 5;
    private static final int CLASS_JUMP32 = 6;

    private record Frame(String function, int bytes) {}

    /** A call chain from a program down to a leaf function. */
    private record Chain(List<Frame> frames) {

        int bytes() {
            return frames.stream()
                    .mapToInt(frame -> Math.ceilDiv(Math.max(frame.bytes(), 1), FRAME_ALIGNMENT) * FRAME_ALIGNMENT)
                    .sum();
        }

        @Override
        public String toString() {
            return bytes() + " bytes in " + frames.size() + " frames: "
                    + frames.stream()
                            .map(frame -> frame.function() + "(" + frame.bytes() + ")")
                            .collect(Collectors.joining(" > "));
        }
    }

    static Stream<String> objects() {
        return Stream.concat(ObjectFiles.NAMES.stream(), Stream.of("weir_lost"));
    }

    @ParameterizedTest
    @MethodSource("objects")
    void no_chain_of_calls_takes_more_than_384_bytes_of_stack_or_6_frames(String object) throws IOException {
        List<Chain> deepest;
        try (InputStream elf = ObjectFiles.class.getResourceAsStream("/bpf/" + object + ".bpf.o")) {
            deepest = deepest(elf.readAllBytes());
        }
        deepest.forEach(chain -> System.out.println("calls: " + chain));
        assertThat(deepest)
                .isNotEmpty()
                .filteredOn(chain -> chain.bytes() > MAX_BYTES || chain.frames().size() > MAX_FRAMES)
                .isEmpty();
    }

    /** Checks the stack estimator against a small program with known frame sizes. FILL(n) uses n bytes of stack. */
    @Test
    void the_estimate_of_bpf_stack_usage_includes_static_functions_global_functions_and_callbacks() {
        byte[] object = Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                #define FILL(bytes) char room[bytes] __attribute__((aligned(8))); bpf_probe_read_kernel(room, bytes, 0)
                static __noinline int leaf(void) { volatile long word = 1; return word; }
                static __noinline int middle(void) { return leaf() + 1; }
                static int callback(__u32 index, void *unused) { return middle() & 1; }
                __noinline int large(void) { FILL(200); return room[199]; }
                SEC("tc") int program(void *context) { FILL(40); bpf_loop(2, callback, 0, 0); return large(); }
                """);
        assertThat(deepest(object))
                .map(Chain::toString)
                .containsExactly(
                        "288 bytes in 2 frames: program(40) > large(200)",
                        "160 bytes in 4 frames: program(40) > callback(0) > middle(0) > leaf(8)");
    }

    /** For each program, the call chain that uses the most stack and the one with the most frames. */
    private static List<Chain> deepest(byte[] object) {
        BpfElf elf = new BpfElf(object);
        Comparator<Chain> byBytes = Comparator.comparingInt(Chain::bytes);
        Comparator<Chain> byFrames =
                Comparator.comparingInt(chain -> chain.frames().size());
        return elf.functions().stream()
                .filter(Function::isProgram)
                .flatMap(program -> Stream.of(byBytes.thenComparing(byFrames), byFrames.thenComparing(byBytes))
                        .map(order -> deepest(elf, program, order)))
                .distinct()
                .toList();
    }

    private static Chain deepest(BpfElf elf, Function function, Comparator<Chain> order) {
        // Count callbacks as ordinary calls. This errs on the safe side: a timer callback really runs later, and adds
        // nothing to this function's stack.
        Chain calleeChain = elf.callees(function).stream()
                .map(callee -> deepest(elf, callee, order))
                .max(order)
                .orElse(new Chain(List.of()));
        Frame frame = new Frame(function.name(), stackBytes(elf.instructions(function)));
        return new Chain(
                Stream.concat(Stream.of(frame), calleeChain.frames().stream()).toList());
    }

    /**
     * Returns a function's stack size: how far below the frame pointer the function reaches. Loads, stores and pointer
     * arithmetic all count.
     */
    private static int stackBytes(List<Instruction> code) {
        boolean[] isFramePointer = new boolean[FRAME_POINTER + 1];
        isFramePointer[FRAME_POINTER] = true;
        int minOffset = 0;
        for (Instruction instruction : code) {
            int instructionClass = instruction.opcode() & 7;
            boolean isStore = instructionClass == CLASS_STORE || instructionClass == CLASS_STORE_REGISTER;
            if (isStore
                    ? isFramePointer[instruction.destination()]
                    : instructionClass == CLASS_LOAD_REGISTER && isFramePointer[instruction.source()]) {
                minOffset = Math.min(minOffset, instruction.offset());
            } else if (instruction.opcode() == ADD_IMMEDIATE && isFramePointer[instruction.destination()]) {
                minOffset = Math.min(minOffset, instruction.immediate());
            }
            if (!isStore && instructionClass != CLASS_JUMP && instructionClass != CLASS_JUMP32) {
                isFramePointer[instruction.destination()] =
                        instruction.opcode() == MOVE_REGISTER && isFramePointer[instruction.source()];
            }
        }
        return -minOffset;
    }
}
