// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.maps.BpfObjects;
import io.weir.testing.KernelTest;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * A small change can make Linux 7.3 verify a whole program twice, which slows every start by a fifth. See the section
 * "Verification" of {@code bpf/COST.md}.
 */
@KernelTest
class VerifierWorkTest {

    /**
     * On Linux 7.3, one pass takes 37,000 to 43,000 instructions. Older verifiers process far more, and refuse a program
     * at 1,000,000, so other kernels must leave a quarter of that limit unused.
     */
    private static final int MAX_INSTRUCTIONS = System.getProperty("os.version").startsWith("7.3.") ? 60_000 : 750_000;

    private static final String FIELD = "verified_insns:";

    @ParameterizedTest
    @ValueSource(strings = {BpfObjects.XDP, BpfObjects.XDP_LOCAL, BpfObjects.INGRESS})
    void verifying_a_forwarding_program_stays_within_the_instruction_budget(String name) throws IOException {
        BpfObjects objects = BpfObjectCache.acquire(Row.DEFAULT_CAPACITY);
        try {
            Path info = Path.of("/proc/self/fdinfo/" + objects.program(name).descriptor());
            int instructions = Files.readAllLines(info).stream()
                    .filter(line -> line.startsWith(FIELD))
                    .map(line -> Integer.parseInt(line.substring(FIELD.length()).strip()))
                    .findFirst()
                    .orElseThrow();

            assertThat(instructions).isBetween(1, MAX_INSTRUCTIONS);
        } finally {
            BpfObjectCache.release(objects, Row.DEFAULT_CAPACITY, false);
        }
    }
}
