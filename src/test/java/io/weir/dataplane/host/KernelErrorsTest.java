package io.weir.dataplane.host;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.DataplaneException;
import io.weir.linux.Errno;
import io.weir.linux.KernelException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class KernelErrorsTest {

    private static final int EACCES = 13;
    private static final int ENOTSUPP = 524;

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "5.10.0-33-amd64 | amd64   | ''                        | this kernel, 5.10, lacks what weir needs: install Linux 5.15 or newer",
                "4.19.0          | amd64   | ''                        | this kernel, 4.19, lacks what weir needs: install Linux 5.15 or newer",
                "5.10.0-33-arm64 | aarch64 | ''                        | this arm64 kernel, 5.10, has no compare-and-exchange in its BPF JIT: install Linux 5.18 or newer",
                "5.15.0-100      | aarch64 | ''                        | this arm64 kernel, 5.15, has no compare-and-exchange in its BPF JIT: install Linux 5.18 or newer",
                "5.17.15         | aarch64 | in non-JITed programs     | this arm64 kernel, 5.17, has no compare-and-exchange in its BPF JIT: install Linux 5.18 or newer",
                "6.1.0-39-amd64  | amd64   | in non-JITed programs     | this kernel's BPF JIT is off: run 'sysctl net.core.bpf_jit_enable=1'",
                "6.1.0-39-arm64  | aarch64 | in non-JITed programs     | this kernel's BPF JIT is off: run 'sysctl net.core.bpf_jit_enable=1'",
                "5.18.0          | aarch64 | in more than 512 bytes    |",
                "5.15.0-100      | amd64   | ''                        |"
            })
    void error_for_an_unsupported_kernel_names_the_cause_and_a_remedy(
            String release, String architecture, String log, String unmet) {
        KernelRequirements needs = new KernelRequirements(KernelVersion.parse(release), architecture);
        KernelException refusal =
                new KernelException("loading weir_expire", ENOTSUPP, "callbacks are not allowed " + log);
        DataplaneException failure = KernelErrors.translate(needs, refusal);
        assertThat(failure)
                .hasMessage(unmet == null ? refusal.getMessage() : unmet + "; " + refusal.getMessage())
                .hasCause(refusal);
        assertThat(failure.errno()).isEqualTo(unmet == null ? ENOTSUPP : Errno.EOPNOTSUPP);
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
    void an_error_mentions_the_old_kernel_only_if_a_kernel_upgrade_could_fix_it(int errno, boolean blamed) {
        KernelRequirements old = new KernelRequirements(KernelVersion.parse("5.14.0-503.el9.x86_64"), "amd64");
        DataplaneException failure =
                KernelErrors.translate(old, new KernelException("attaching weir_xdp to eth0", errno));
        assertThat(failure.errno()).isEqualTo(blamed ? Errno.EOPNOTSUPP : errno);
        assertThat(failure.getMessage().startsWith("this kernel, 5.14, ")).isEqualTo(blamed);
    }
}
