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
 * A small change in the BPF programs can multiply the verifier's work, which slows every start. See the section
 * "Verification" of {@code bpf/COST.md}.
 */
@KernelTest
class VerifierWorkTest {

    /**
     * A verifier that summarizes loops needs 37,000 to 43,000 instructions for one pass. Linux 6.1, 6.12 and 6.18 follow
     * every iteration, and need up to 285,000.
     */
    private static final int MAX_INSTRUCTIONS = System.getProperty("os.version").startsWith("7.3.") ? 60_000 : 350_000;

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
