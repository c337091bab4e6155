package io.weir.bench;

import io.weir.testing.Clang;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.Map;

/** Describes the machine on which the benchmarks ran. */
final class Machine {

    private Machine() {}

    static Map<String, String> describe() {
        Map<String, String> properties = new LinkedHashMap<>();
        properties.put("cpu", firstLine("grep -m1 'model name' /proc/cpuinfo | cut -d: -f2"));
        properties.put("cores", Integer.toString(Runtime.getRuntime().availableProcessors()));
        properties.put("cache", firstLine("cat /sys/devices/system/cpu/cpu0/cache/index*/size | paste -sd/"));
        properties.put("memory", firstLine("awk '/MemTotal/ {printf \"%.0f MB\", $2 / 1024}' /proc/meminfo"));
        properties.put("virtual", firstLine("grep -qw hypervisor /proc/cpuinfo && echo yes || echo no"));
        properties.put("kernel", firstLine("uname -r"));
        properties.put("bpf jit", firstLine("cat /proc/sys/net/core/bpf_jit_enable"));
        properties.put("clang", firstLine(Clang.compiler() + " --version"));
        properties.put("libbpf", firstLine("readlink -f /usr/lib/*-linux-gnu/libbpf.so.1 | sed s/.*libbpf.so.//"));
        properties.put("jdk", Runtime.version().toString());
        properties.put("nftables", firstLine("nft --version"));
        properties.put("haproxy", firstLine("haproxy -v"));
        properties.put("nginx", firstLine("nginx -v 2>&1"));
        properties.put("openssl", firstLine("openssl version"));
        properties.put("wrk", firstLine("command -v wrk >/dev/null && { wrk -v 2>&1 || true; }"));
        properties.put("load", loadAverage());
        return properties;
    }

    private static String firstLine(String command) {
        try {
            return Run.shell(command).lines().findFirst().orElse("").strip();
        } catch (IllegalStateException absent) {
            return "not available";
        }
    }

    private static String loadAverage() {
        try {
            return Files.readString(Path.of("/proc/loadavg")).strip();
        } catch (IOException unreadable) {
            return "unknown";
        }
    }
}
