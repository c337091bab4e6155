package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Run;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs Debian 12's kernel in qemu. It is the oldest supported kernel and has the strictest verifier. */
@Tag("lab")
class OldestKernelTest {

    @Test
    void all_bpf_programs_load_and_forward_packets_on_linux_6_1() {
        String output = Run.command("bash", "src/test/kernels/load-on.sh", "6.1");
        assertThat(output).contains("guest: passed on 6.1.");
        Measurements.report("the oldest kernel: %s", output);
    }
}
