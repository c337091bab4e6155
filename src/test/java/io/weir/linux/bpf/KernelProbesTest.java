// SPDX-License-Identifier: Apache-2.0
package io.weir.linux.bpf;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.attach.TcHook;
import io.weir.dataplane.host.KernelRequirements;
import io.weir.testing.BuiltProgram;
import io.weir.testing.KernelTest;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Tests the feature probes against the running kernel. To test a kernel without TCX, use load-on.sh --test. */
@KernelTest
class KernelProbesTest {

    private static final int UNKNOWN = 9999;
    private static final int MAP_LOOKUP_HELPER = 1;

    /** A program that prints the kernel's release and the probe results. Tests run it as a separate process. */
    static final class Report {

        private Report() {}

        static void main() {
            KernelRequirements kernel = KernelRequirements.ofThisHost();
            System.out.println(kernel.release() + " " + TcHook.Kind.ofKernel() + " missing: "
                    + kernel.probe().get().map(Object::toString).orElse("not probed"));
        }
    }

    @Test
    void kernel_probes_detect_supported_features_and_report_nonexistent_features_as_missing() {
        KernelProbes probes = KernelProbes.ifPermitted().orElseThrow();
        assertThat(probes.hasJit()).isTrue();
        assertThat(probes.hasCompareAndExchange()).isTrue();
        assertThat(probes.hasAtomic(UNKNOWN)).isFalse();
        assertThat(probes.hasHelper(MAP_LOOKUP_HELPER)).isTrue();
        assertThat(probes.hasHelper(UNKNOWN)).isFalse();
        assertThat(BpfLink.hasAttachType(UNKNOWN)).isFalse();
    }

    @Test
    void the_probe_for_tcx_support_agrees_with_the_kernel_btf() throws IOException {
        String types = Files.readString(Path.of("/sys/kernel/btf/vmlinux"), StandardCharsets.ISO_8859_1);
        assertThat(BpfLink.hasTcx()).isEqualTo(types.contains("\0tcx_entry\0"));
    }

    @Test
    void all_features_are_detected_even_if_the_kernel_reports_an_old_version() {
        // Run the probes with a fake kernel version of 2.6, and with only four capabilities.
        assertThat(report("setarch", "--uname-2.6", "setpriv", "--bounding-set=-all,+bpf,+net_admin,+net_raw,+perfmon"))
                .startsWith("2.6.")
                .endsWith(" " + TcHook.Kind.ofKernel() + " missing: []");
    }

    @Test
    void kernel_features_are_reported_as_not_probed_if_the_process_lacks_capabilities() {
        assertThat(report("setpriv", "--bounding-set=-all")).endsWith("missing: not probed");
    }

    private static String report(String... wrapper) {
        return Run.command(Stream.concat(Stream.of(wrapper), BuiltProgram.commandForClass(Report.class).stream())
                        .toArray(String[]::new))
                .strip();
    }
}
