package io.weir.cli.doctor;

import static io.weir.node.host.Finding.good;
import static io.weir.node.host.Finding.problem;
import static io.weir.node.host.Finding.warning;

import io.weir.dataplane.host.KernelRequirements;
import io.weir.linux.KernelFile;
import io.weir.linux.bpf.BpfLink;
import io.weir.node.host.Finding;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Checks the kernel's settings and limits. {@code root} is the directory that contains proc and sys. */
public record KernelChecks(Path root) {

    private static final int WARNING_PERCENT = 90;

    public List<Finding> features(KernelRequirements kernel) {
        String version = kernel.release();
        if (!Files.exists(root.resolve("sys/kernel/btf/vmlinux"))) {
            return List.of(problem("the kernel " + version + " has no BTF: install one that is built with "
                    + "CONFIG_DEBUG_INFO_BTF, as those of current distributions are"));
        }
        if (read("proc/sys/net/core/bpf_jit_enable").equals("0")) {
            return List.of(problem("the kernel's BPF JIT is off, and the data path does not load without it: "
                    + "sysctl -w net.core.bpf_jit_enable=1"));
        }
        return List.of(kernel.probe()
                .get()
                .map(missing -> kernel.describe(missing)
                        .map(Finding::problem)
                        .orElseGet(() -> good("kernel " + version + " with BPF, its JIT and BTF, "
                                + (BpfLink.hasTcx() ? "and TCX" : "and clsact filters in place of TCX"))))
                .orElse(warning("cannot probe the BPF features of kernel " + version
                        + ", because this user may not load BPF programs: run it with sudo")));
    }

    /** An unsynchronized clock is only a warning, because it affects log timestamps but not traffic. */
    public static Finding clock(boolean isSynchronised) {
        return isSynchronised
                ? good("the clock is synchronised")
                : warning("the clock is not synchronised, so the times in the nodes' logs may differ; "
                        + "traffic does not depend on it: timedatectl set-ntp true");
    }

    public List<Finding> limits(Optional<Long> nodePid) {
        List<Finding> findings = new ArrayList<>();
        neighbours("ipv4", "arp_cache").ifPresent(findings::add);
        neighbours("ipv6", "ndisc_cache").ifPresent(findings::add);
        readNumber("proc/sys/net/netfilter/nf_conntrack_count", "(\\d+)", 10)
                .flatMap(used -> sysctl("conntrack entries", used, "net.netfilter.nf_conntrack_max"))
                .ifPresent(findings::add);
        memory().ifPresent(findings::add);
        nodePid.flatMap(this::openFiles).ifPresent(findings::add);
        return findings;
    }

    static Finding usage(String resource, long used, long max, String fix) {
        String text = used + " of " + max + " " + resource + (used == 1 ? " is" : " are") + " in use";
        return 100 * used >= WARNING_PERCENT * max ? warning(text + ": " + fix) : good(text);
    }

    private Optional<Finding> neighbours(String family, String table) {
        return readNumber("proc/net/stat/" + table, "\n(\\p{XDigit}+)", 16)
                .flatMap(used -> sysctl(family + " neighbours", used, "net." + family + ".neigh.default.gc_thresh3"));
    }

    private Optional<Finding> sysctl(String resource, long used, String name) {
        return readNumber("proc/sys/" + name.replace('.', '/'), "([1-9]\\d*)", 10)
                .map(max -> usage(resource, used, max, "sysctl -w " + name + "=" + 2 * Math.max(max, used)));
    }

    private Optional<Finding> memory() {
        String fix = "add memory, or lower :max-connections";
        return readNumber("proc/meminfo", "MemTotal: *(\\d+)", 10)
                .flatMap(total -> readNumber("proc/meminfo", "MemAvailable: *(\\d+)", 10)
                        .map(free -> usage("MB of memory", (total - free) >> 10, total >> 10, fix)));
    }

    private Optional<Finding> openFiles(long pid) {
        String fix = "raise LimitNOFILE with 'systemctl edit weir'";
        return Optional.ofNullable(root.resolve("proc/" + pid + "/fd").toFile().list())
                .flatMap(fds -> readNumber("proc/" + pid + "/limits", "Max open files *(\\d+)", 10)
                        .map(max -> usage("open files of weir", fds.length, max, fix)));
    }

    /** Returns empty if this kernel or network namespace lacks the file. */
    private Optional<Long> readNumber(String file, String pattern, int radix) {
        Matcher matcher = Pattern.compile(pattern).matcher(read(file));
        return matcher.find() ? Optional.of(Long.parseLong(matcher.group(1), radix)) : Optional.empty();
    }

    private String read(String file) {
        return KernelFile.text(root.resolve(file).toString());
    }
}
