// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.maps.BpfObjects;
import io.weir.linux.bpf.BpfObject;
import io.weir.linux.bpf.BpfProgram;
import io.weir.testing.Clang;
import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A small change in the BPF programs can multiply the verifier's work, which slows every start. See the section
 * "Verification" of {@code bpf/COST.md}.
 */
@KernelTest
class VerifierWorkTest {

    /** A verifier that summarizes loops needs about 40,000 instructions for one pass. */
    private static final int MAX_WITH_SUMMARIES = 60_000;

    /** Linux 6.1, 6.12 and 6.18 follow every iteration of a loop, and need up to 260,000 instructions. */
    private static final int MAX_WITHOUT_SUMMARIES = 300_000;

    private static final int PROBE_ITERATIONS = 5_000;
    private static final String FIELD = "verified_insns:";

    private static int maxInstructions;

    /** The kernel's version does not tell whether its verifier summarizes loops, so try a long loop. */
    @BeforeAll
    static void chooseBudget() throws IOException {
        byte[] elf = Clang.compileBpf("""
                #include <linux/bpf.h>
                #include <bpf/bpf_helpers.h>
                SEC("tc") int probe(void *context) {
                #pragma clang loop unroll(disable)
                    for (int i = 0; i < %d; i++)
                        bpf_get_prandom_u32();
                    return 0;
                }
                """.formatted(PROBE_ITERATIONS));
        try (BpfObject object = BpfObject.open("probe", elf)) {
            object.load();
            try (BpfProgram probe = object.program("probe").loaded()) {
                boolean summarizesLoops = verifiedInstructions(probe) < PROBE_ITERATIONS;
                maxInstructions = summarizesLoops ? MAX_WITH_SUMMARIES : MAX_WITHOUT_SUMMARIES;
            }
        }
    }

    @ParameterizedTest
    @ValueSource(strings = {BpfObjects.XDP, BpfObjects.XDP_LOCAL, BpfObjects.INGRESS})
    void verifying_a_forwarding_program_stays_within_the_instruction_budget(String name) throws IOException {
        BpfObjects objects = BpfObjectCache.acquire(Row.DEFAULT_CAPACITY);
        try {
            assertThat(verifiedInstructions(objects.program(name))).isBetween(1, maxInstructions);
        } finally {
            BpfObjectCache.release(objects, Row.DEFAULT_CAPACITY, false);
        }
    }

    private static int verifiedInstructions(BpfProgram program) throws IOException {
        return Files.readAllLines(Path.of("/proc/self/fdinfo/" + program.descriptor())).stream()
                .filter(line -> line.startsWith(FIELD))
                .map(line -> Integer.parseInt(line.substring(FIELD.length()).strip()))
                .findFirst()
                .orElseThrow();
    }
}
