package io.weir.lab;

import java.util.List;

/** Uses bpftool, tc, ip and sysctl to find what a data path leaves behind in the kernel. */
final class KernelNetworkState {

    private KernelNetworkState() {}

    /** The hooks, qdiscs and sysctls of a host, one per line. */
    static List<String> of(Host host) {
        // Counters and timers are left out, because they change by themselves.
        return host.run("""
                        bpftool net show
                        tc qdisc show
                        for device in $(ls /proc/sys/net/ipv4/conf); do
                          echo "filter show dev $device ingress"
                          echo "filter show dev $device egress"
                        done | tc -force -batch - 2>/dev/null || true
                        sysctl -a --pattern '^net\\.(core|ipv4|ipv6)\\.' 2>/dev/null | sort
                        """)
                .lines()
                .filter(line -> !line.matches("net\\.(ipv4|ipv6)\\.(fib_sync_mem|route\\.|tcp_mem|udp_mem).*"))
                .toList();
    }
}
