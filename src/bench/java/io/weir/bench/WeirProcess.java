package io.weir.bench;

import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Runs {@code ./weir run} as a separate process in a network namespace. {@link #close} removes all BPF objects of that
 * process.
 */
final class WeirProcess implements AutoCloseable {

    private final Checkout checkout;
    private final Path pins;
    private final String settings;
    private final Path configFile;
    private final Path namespace;
    private final BackgroundProcess daemon;
    private final double startSeconds;

    /**
     * Starts Weir and waits until it forwards traffic.
     *
     * @param name a suffix that makes the bpffs directory unique
     * @param proxies the value of the configuration key {@code :proxies}, in EDN syntax
     * @param settings additional entries for the {@code :settings} map, in EDN syntax
     */
    WeirProcess(Path namespace, String name, String proxies, String settings) {
        this(Checkout.WORKING_TREE, namespace, name, proxies, settings);
    }

    /** Starts Weir from the given git checkout, for example to compare an earlier version. */
    WeirProcess(Checkout checkout, Path namespace, String name, String proxies, String settings) {
        this.checkout = checkout;
        this.namespace = namespace;
        this.pins = pinPath(name);
        this.settings = settings;
        try {
            this.configFile = Files.createTempFile(Leftovers.ownName(Bench.NAME) + "-", ".edn");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        writeConfig(proxies);
        long startNanos = System.nanoTime();
        this.daemon = BackgroundProcess.start(
                namespace, List.of(checkout.launcher().toString(), "run", "-c", configFile.toString()));
        try {
            daemon.awaitLine(line -> line.contains("ready: ") || line.contains("forwarding;"));
        } catch (RuntimeException e) {
            close();
            throw e;
        }
        this.startSeconds = (System.nanoTime() - startNanos) / 1e9;
    }

    /** Returns a bpffs directory for pinning. If this benchmark run leaves it behind, a later run removes it. */
    static Path pinPath(String name) {
        return Path.of("/sys/fs/bpf", Leftovers.ownName(Bench.NAME) + "-" + name);
    }

    /** Rewrites the configuration file with the given proxies, but does not trigger a reload. */
    void writeConfig(String proxies) {
        try {
            Files.writeString(
                    configFile,
                    "{:proxies " + proxies + "\n :settings {:pin-path \"" + pins + "\" " + settings + "}}\n");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the seconds from launching the process until it forwarded traffic. */
    double startSeconds() {
        return startSeconds;
    }

    /** Waits until the node logs that it is ready to take over the VIPs. */
    void awaitReady() {
        daemon.awaitLine(line -> line.contains("this host is ready for the VIPs"));
    }

    Checkout checkout() {
        return checkout;
    }

    Path pins() {
        return pins;
    }

    long cpuNanos() {
        return daemon.cpuNanos();
    }

    /** Less precise than {@link #cpuNanos}, but includes the threads that have ended. */
    Duration totalCpuTime() {
        return ProcessHandle.of(daemon.pid())
                .flatMap(process -> process.info().totalCpuDuration())
                .orElseThrow();
    }

    double residentMegabytes() {
        return daemon.residentMegabytes();
    }

    /** Pins all threads of the process to one CPU. */
    void pinToCore(Core core) {
        Run.command("taskset", "-acp", Integer.toString(core.number()), Long.toString(daemon.pid()));
    }

    double anonymousMegabytes() {
        return daemon.anonymousMegabytes();
    }

    @Override
    public void close() {
        daemon.close();
        checkout.detach(namespace, pins);
        try {
            Files.deleteIfExists(configFile);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
