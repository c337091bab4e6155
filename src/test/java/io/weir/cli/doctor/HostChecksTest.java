package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.warning;
import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.host.KernelFeature;
import io.weir.dataplane.host.KernelRequirements;
import io.weir.linux.net.NetworkLink;
import io.weir.model.Settings.XdpMode;
import io.weir.node.host.Finding;
import io.weir.stats.DataPathCounts.Table;
import io.weir.stats.Reason;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HostChecksTest {

    @TempDir
    private Path root;

    private void write(String name, String text) throws IOException {
        Files.createDirectories(root.resolve(name).getParent());
        Files.writeString(root.resolve(name), text);
    }

    @Test
    void doctor_warns_when_a_host_resource_reaches_90_percent_of_its_limit() throws IOException {
        write("proc/net/stat/arp_cache", "entries allocs\n00000384 00000001\n");
        write("proc/sys/net/ipv4/neigh/default/gc_thresh3", "1000\n");
        write("proc/sys/net/netfilter/nf_conntrack_count", "899\n");
        write("proc/sys/net/netfilter/nf_conntrack_max", "1000\n");
        write("proc/meminfo", "MemTotal:  102400 kB\nMemAvailable:  1024 kB\n");
        write("proc/7/limits", "Max open files   1   4096   files\n");
        write("proc/7/fd/0", "");
        assertThat(new KernelChecks(root).limits(Optional.of(7L)))
                .containsExactly(
                        warning(
                                "900 of 1000 ipv4 neighbours are in use: sysctl -w net.ipv4.neigh.default.gc_thresh3=2000"),
                        good("899 of 1000 conntrack entries are in use"),
                        warning("99 of 100 MB of memory are in use: add memory, or lower :max-connections"),
                        warning("1 of 1 open files of weir is in use: raise LimitNOFILE with 'systemctl edit weir'"));
    }

    @Test
    void doctor_detects_a_kernel_without_btf_or_with_the_bpf_jit_disabled() throws IOException {
        assertThat(new KernelChecks(root)
                        .features(KernelRequirements.ofThisHost())
                        .getFirst()
                        .text())
                .contains("has no BTF");
        write("sys/kernel/btf/vmlinux", "");
        write("proc/sys/net/core/bpf_jit_enable", "0\n");
        assertThat(new KernelChecks(root)
                        .features(KernelRequirements.ofThisHost())
                        .getFirst()
                        .text())
                .contains("JIT is off");
    }

    @Test
    void doctor_checks_the_kernel_by_probing_features_instead_of_by_version_number() throws IOException {
        write("sys/kernel/btf/vmlinux", "");
        assertThat(checkKernel("5.14.0-503.el9", Optional.of(List.of())).level())
                .isEqualTo(Finding.Level.GOOD);
        assertThat(checkKernel("6.12.0", Optional.of(List.of(KernelFeature.TIMERS))))
                .isEqualTo(Finding.problem("this kernel, 6.12.0, lacks BPF timers: install a newer kernel;"
                        + " Linux 6.1 has all required features"));
        assertThat(checkKernel("6.12.0", Optional.empty()))
                .isEqualTo(warning("cannot probe the BPF features of kernel 6.12.0, because this user may not load BPF"
                        + " programs: run it with sudo"));
    }

    private Finding checkKernel(String release, Optional<List<KernelFeature>> missingFeatures) {
        return new KernelChecks(root)
                .features(new KernelRequirements(release, () -> missingFeatures))
                .getFirst();
    }

    /** A NIC without a carrier is a PROBLEM. Large receive offload (LRO) is only a WARNING. */
    @ParameterizedTest
    @CsvSource({
        "false, false, PROBLEM, no carrier",
        "true, true, WARNING, ethtool -K eth0 lro off",
        "true, false, GOOD, why the faster native mode is not used"
    })
    void the_doctor_command_rates_a_nic_by_its_link_state_and_lro_setting(
            boolean isUp, boolean hasLro, Finding.Level level, String text) {
        NetworkLink link =
                new NetworkLink(2, "eth0", 1, Optional.empty(), 1, 1500, 0, 0, isUp, false, Optional.of("pci"));
        Finding finding = DataPathChecks.nic(link, XdpMode.TC, Optional.of("igb"), hasLro);
        assertThat(finding.level()).isEqualTo(level);
        assertThat(finding.text()).contains("eth0 (igb)", text);
    }

    @Test
    void doctor_reports_dropped_packets_only_if_it_can_suggest_a_fix() {
        assertThat(DataPathChecks.checkCounters(new Table(190, 200), Map.of(Reason.NO_ROOM, 3L, Reason.NOT_IP, 9L)))
                .containsExactly(
                        warning("95 of 100 connection slots are in use: raise :max-connections"),
                        warning(
                                "3 packets were counted as no_room: if that count still rises in 'weir status', raise :max-connections"));
    }
}
