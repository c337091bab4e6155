package io.weir.cli.demo;

import io.weir.cli.CommandFailure;
import io.weir.cli.ProcessOutput;
import java.io.IOException;
import java.util.List;

/** The network namespaces of the demo. Each host has one interface on a common bridge. There is no router. */
final class DemoNetwork {

    static final String CLIENT = "weir-demo-client";
    static final String BALANCER = "weir-demo-lb";
    private static final String SWITCH = "weir-demo-switch";
    static final String VIP_V4 = "192.0.2.80";
    static final String VIP_V6 = "2001:db8::80";
    static final int SERVERS = 3;
    private static final List<String> NAMESPACES = List.of(SWITCH, CLIENT, BALANCER, server(1), server(2), server(3));

    private DemoNetwork() {}

    static String server(int number) {
        return "weir-demo-web" + number;
    }

    static String serverV4(int number) {
        return "192.0.2.2" + number;
    }

    static String serverV6(int number) {
        return "2001:db8::2" + number;
    }

    static void build() {
        NAMESPACES.forEach(name -> run("ip", "netns", "add", name));
        NAMESPACES.forEach(name -> run("ip", "-n", name, "link", "set", "lo", "up"));
        run("ip", "-n", SWITCH, "link", "add", "lan", "up", "type", "bridge", "mcast_snooping", "0");
        connect(CLIENT, "192.0.2.10", "2001:db8::10");
        connect(BALANCER, "192.0.2.1", "2001:db8::1");
        addAddresses(BALANCER, VIP_V4 + "/32", VIP_V6 + "/128");
        for (int number = 1; number <= SERVERS; number++) {
            connect(server(number), serverV4(number), serverV6(number));
        }
    }

    static boolean isForwarding() {
        return run("ip", "-n", BALANCER, "netconf", "show", "dev", "eth0").contains(" forwarding on");
    }

    static void killProcesses() {
        for (String name : existingNamespaces()) {
            List<ProcessHandle> processes = run("ip", "netns", "pids", name)
                    .lines()
                    .flatMap(pid -> ProcessHandle.of(Long.parseLong(pid.strip())).stream())
                    .toList();
            processes.forEach(ProcessHandle::destroyForcibly);
            processes.forEach(process -> process.onExit().join());
        }
    }

    static void remove() {
        existingNamespaces().forEach(name -> run("ip", "netns", "del", name));
    }

    static List<String> existingNamespaces() {
        List<String> all = run("ip", "netns", "list")
                .lines()
                .map(line -> line.split(" ")[0])
                .toList();
        return NAMESPACES.stream().filter(all::contains).toList();
    }

    private static void connect(String namespace, String v4, String v6) {
        String port = "port-" + NAMESPACES.indexOf(namespace);
        run("ip", "-n", SWITCH, "link", "add", port, "type", "veth", "peer", "name", "eth0", "netns", namespace);
        run("ip", "-n", SWITCH, "link", "set", port, "master", "lan", "up");
        run("ip", "-n", namespace, "link", "set", "eth0", "up");
        addAddresses(namespace, v4 + "/24", v6 + "/64");
    }

    /** "nodad" skips duplicate address detection, which would delay IPv6 by a second or two. */
    private static void addAddresses(String namespace, String v4, String v6) {
        run("ip", "-n", namespace, "addr", "add", v4, "dev", "eth0");
        run("ip", "-n", namespace, "addr", "add", v6, "dev", "eth0", "nodad");
    }

    private static String run(String... command) {
        String line = String.join(" ", command);
        try {
            ProcessOutput output = ProcessOutput.of(new ProcessBuilder(command).redirectErrorStream(true));
            if (!output.succeeded()) {
                throw CommandFailure.failed(
                        "'" + line + "' failed: " + output.text().replace('\n', ' '));
            }
            return output.text();
        } catch (IOException e) {
            throw CommandFailure.failed("cannot run '" + line + "': install the packages iproute2 and util-linux", e);
        }
    }
}
