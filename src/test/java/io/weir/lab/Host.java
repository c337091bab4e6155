package io.weir.lab;

import io.weir.linux.NetworkNamespace;
import io.weir.testing.InProcessCommands;
import io.weir.testing.Namespaces;
import io.weir.testing.Run;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** A host of the lab: a network namespace. Programs run in it, and this process can open sockets in it. */
public final class Host {

    // The states of TCP sockets, as /proc/net/tcp shows them.
    private static final String ESTABLISHED = "01";
    private static final String LISTEN = "0A";

    private final String namespace;
    private final String role;
    private final Lab lab;
    private final ThreadPoolExecutor executor;

    private Host(String namespace, String role, Lab lab, ThreadPoolExecutor executor) {
        this.namespace = namespace;
        this.role = role;
        this.lab = lab;
        this.executor = executor;
    }

    static Host create(String namespace, String role, Lab lab) {
        Run.command("ip", "netns", "add", namespace);
        ShortCommand.run(path(namespace), "", "ip", "link", "set", "lo", "up");
        try {
            Host host =
                    new Host(namespace, role, lab, NetworkNamespace.run(path(namespace), Host::newNamespaceExecutor));
            // Disable duplicate address detection. While it runs, the link-local address cannot be used for neighbour
            // discovery, so packets would be lost for a second.
            host.sysctl("net.ipv6.conf.all.accept_dad=0", "net.ipv6.conf.default.accept_dad=0");
            return host;
        } catch (Exception failed) {
            throw new IllegalStateException("cannot enter " + namespace, failed);
        }
    }

    /** Returns a single-thread executor whose thread stays in the caller's network namespace. */
    private static ThreadPoolExecutor newNamespaceExecutor() {
        ThreadPoolExecutor pool = new ThreadPoolExecutor(
                1,
                1,
                0,
                TimeUnit.SECONDS,
                new LinkedBlockingQueue<>(),
                Thread.ofPlatform().daemon().factory());
        pool.prestartAllCoreThreads();
        return pool;
    }

    private static Path path(String namespace) {
        return Path.of("/run/netns", namespace);
    }

    public String namespace() {
        return namespace;
    }

    public String role() {
        return role;
    }

    Lab lab() {
        return lab;
    }

    /** Runs a task on a thread in the namespace. Sockets and threads that the task creates inherit the namespace. */
    public <T> T in(Callable<T> work) {
        return join(executor.submit(work));
    }

    /** Like {@link #in}, but on a new thread, so that long work does not block other callers. */
    <T> T inNewThread(Callable<T> work) {
        FutureTask<T> task = new FutureTask<>(work);
        in(() -> Thread.ofPlatform().daemon().start(task));
        return join(task);
    }

    private <T> T join(Future<T> future) {
        try {
            return future.get();
        } catch (ExecutionException failed) {
            throw new IllegalStateException(role + ": " + failed.getCause(), failed.getCause());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }

    /**
     * Returns the command line that runs a program in the network namespace. Avoids {@code ip netns exec}, which would
     * remount /sys and so hide the pinned BPF objects.
     */
    List<String> commandLine(List<String> program) {
        List<String> argv = new ArrayList<>(List.of("nsenter", "--net=" + path(namespace)));
        argv.addAll(program);
        return argv;
    }

    /** Starts a program in the namespace. It is stopped when the lab closes. */
    public Program start(String... argv) {
        return lab.autoClose(Program.start(role + ": " + argv[0], commandLine(List.of(argv))));
    }

    /** Runs a shell command in the namespace and returns its output. The command must succeed. */
    public String run(String script) {
        return command("sh", "-ec", script);
    }

    /** Like {@link #run}, but without a shell. */
    String command(String... argv) {
        return ShortCommand.run(path(namespace), "", argv);
    }

    /** Runs several {@code ip} commands, such as "link set eth0 up", with {@code ip -batch}. Each must succeed. */
    public String ip(String... commands) {
        return ShortCommand.run(path(namespace), String.join("\n", commands) + "\n", "ip", "-batch", "-");
    }

    /** Changes kernel settings, such as {@code net.ipv4.ip_forward=1}, without starting a process. */
    public void sysctl(String... settings) {
        Namespaces.sysctl(path(namespace), settings);
    }

    /**
     * Runs a weir command in this host's network namespace, without starting a new JVM. See {@link
     * InProcessCommands#commandLine}.
     */
    Program.Exit weir(String... arguments) {
        InProcessCommands.Result result = InProcessCommands.commandLine(path(namespace), arguments);
        return new Program.Exit(
                result.status(),
                result.output().lines().toList(),
                result.errors().lines().toList());
    }

    /** Like {@link #weir}, but returns at once. The command is stopped when the lab closes. */
    Program startWeir(String... arguments) {
        return lab.autoClose(
                Program.of(role + ": weir " + arguments[0], InProcessCommands.start(path(namespace), arguments)));
    }

    /**
     * Sets the host's ephemeral port range. Tests use separate ranges, so that new connections do not match flows left
     * by earlier tests.
     */
    void setEphemeralPorts(int first, int count) {
        sysctl("net.ipv4.ip_local_port_range=" + first + " " + (first + count - 1));
    }

    int firstEphemeralPort() {
        return Integer.parseInt(run("sysctl -n net.ipv4.ip_local_port_range").split("\\s")[0]);
    }

    /** Adds IPv4 or IPv6 addresses with prefix lengths to an interface, without duplicate address detection. */
    void address(String device, String... addresses) {
        ip(Stream.of(addresses)
                .map(address -> "addr add " + address + " dev " + device + (address.contains(":") ? " nodad" : ""))
                .toArray(String[]::new));
    }

    /** Adds a default route through each IPv4 or IPv6 gateway. */
    void defaultRoute(String... gateways) {
        ip(Stream.of(gateways)
                .map(gateway -> "route add " + (gateway.contains(":") ? "::/0" : "0.0.0.0/0") + " via " + gateway)
                .toArray(String[]::new));
    }

    void route(String destination, String gateway) {
        command("ip", gateway.contains(":") ? "-6" : "-4", "route", "add", destination, "via", gateway);
    }

    /** The number of established TCP sockets. */
    long establishedCount() {
        return tcpSockets(ESTABLISHED).count();
    }

    /** Waits until TCP sockets listen on all these ports. */
    void awaitListening(int... ports) {
        List<Integer> expected = IntStream.of(ports).boxed().toList();
        Await.until(
                role + " listens on " + expected,
                () -> tcpSockets(LISTEN).toList().containsAll(expected));
    }

    /** The local port of each TCP socket in this state. */
    private Stream<Integer> tcpSockets(String state) {
        return readProcNet("tcp", "tcp6").stream()
                .map(line -> line.strip().split(" +", 5))
                .filter(fields -> fields[3].equals(state))
                .map(fields -> Integer.parseInt(fields[1].split(":")[1], 16));
    }

    /** Returns one of the kernel's IPv4 or TCP counters, by its name in nstat, such as TcpOutRsts. */
    long counter(String name) {
        List<String> lines = readProcNet("snmp", "netstat");
        for (int i = 0; i < lines.size(); i += 2) { // a line of names is followed by a line of values
            String[] names = lines.get(i).split(":? ");
            for (int column = 1; column < names.length; column++) {
                if (name.equals(names[0] + names[column])) {
                    return Long.parseLong(lines.get(i + 1).split(" ")[column]);
                }
            }
        }
        throw new IllegalArgumentException("there is no counter " + name);
    }

    /** Reads the named files from the host's /proc/net, and returns all their lines. */
    private List<String> readProcNet(String... names) {
        try {
            return NetworkNamespace.run(path(namespace), () -> {
                List<String> lines = new ArrayList<>();
                for (String name : names) {
                    lines.addAll(Files.readAllLines(Path.of("/proc/thread-self/net", name)));
                }
                return lines;
            });
        } catch (Exception failed) {
            throw new IllegalStateException(role + ": " + failed, failed);
        }
    }

    /** The path MTU that the kernel has learned for an address; 1500 if it has learned none. */
    int pathMtu(String destination) {
        Matcher matcher = Pattern.compile(" mtu (?:lock )?(\\d+)").matcher(ip("route get " + destination));
        return matcher.find() ? Integer.parseInt(matcher.group(1)) : 1500;
    }

    void flushPathMtus() {
        sysctl("net.ipv4.route.flush=-1");
        command("ip", "-6", "route", "flush", "cache");
    }

    /**
     * Runs a task with IPv4 path MTU discovery disabled. Sockets that the task creates never set the Don't Fragment
     * flag. Connections accepted on those sockets inherit this setting.
     */
    <T> T withoutDontFragment(Callable<T> task) {
        sysctl("net.ipv4.ip_no_pmtu_disc=1");
        try {
            return inNewThread(task);
        } finally {
            sysctl("net.ipv4.ip_no_pmtu_disc=0");
        }
    }

    void enableForwarding() {
        sysctl("net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1");
    }

    void close() {
        executor.shutdownNow();
    }
}
