package io.weir.dataplane.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KernelErrorsTest {

    private static final int EACCES = 13;
    private static final int ENOTSUPP = 524;

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '"', textBlock = """
            5.10.0-33      | CHECK_MTU TIMERS     | this kernel, 5.10.0-33, lacks the BPF helper bpf_check_mtu and BPF timers: install a newer kernel; Linux 6.1 has all required features
            5.15.0-100     | COMPARE_AND_EXCHANGE | this kernel, 5.15.0-100, lacks atomic compare-and-exchange in its BPF JIT: install a newer kernel; Linux 6.1 has all required features
            6.1.0-39       | JIT                  | this kernel, 6.1.0-39, lacks a BPF JIT for TC programs: run 'sysctl net.core.bpf_jit_enable=1', or install a kernel with CONFIG_BPF_JIT
            5.14.0-503.el9 | ""                   |
            """)
    void the_error_for_an_unsupported_kernel_names_the_missing_features_and_a_remedy(
            String release, String missing, String expectedPrefix) {
        List<KernelFeature> features = Stream.of(KernelFeature.values())
                .filter(feature -> missing.contains(feature.name()))
                .toList();
        KernelRequirements requirements = new KernelRequirements(release, () -> Optional.of(features));
        KernelException refusal = new KernelException("loading weir_expire", ENOTSUPP);
        DataplaneException failure = KernelErrors.translate(requirements, refusal);
        assertThat(failure)
                .hasMessage(
                        expectedPrefix == null ? refusal.getMessage() : expectedPrefix + "; " + refusal.getMessage())
                .hasCause(refusal);
        assertThat(failure.errno()).isEqualTo(expectedPrefix == null ? ENOTSUPP : Errno.EOPNOTSUPP);
    }

    @ParameterizedTest
    @CsvSource({
        Errno.EINVAL + ",true",
        EACCES + ",true",
        Errno.EPERM + ",false",
        Errno.ENOMEM + ",false",
        Errno.EBUSY + ",false",
        Errno.EEXIST + ",false"
    })
    void an_error_message_blames_the_kernel_version_only_if_an_upgrade_could_help(int errno, boolean blamesKernel) {
        KernelRequirements oldKernel = new KernelRequirements("5.14", () -> Optional.of(List.of(KernelFeature.TIMERS)));
        DataplaneException failure =
                KernelErrors.translate(oldKernel, new KernelException("attaching weir_xdp to eth0", errno));
        assertThat(failure.errno()).isEqualTo(blamesKernel ? Errno.EOPNOTSUPP : errno);
        assertThat(failure.getMessage().startsWith("this kernel, 5.14, ")).isEqualTo(blamesKernel);
    }
}
