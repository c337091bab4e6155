package io.weir.bench;

import io.weir.testing.BackgroundProcess;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** {@code ./weir run} in a namespace, as an operator runs it. It leaves nothing when it is closed. */
final class WeirProcess implements AutoCloseable {

    static final Path LAUNCHER =
            Path.of(System.getProperty("weir.root", "."), "weir").toAbsolutePath();
    private static final Path BPFFS = Path.of("/sys/fs/bpf");

    private final Path pins;
    private final String settings;
    private final Path file;
    private final Path namespace;
    private final BackgroundProcess daemon;
    private final double startSeconds;

    /**
     * Starts the node and waits until it forwards.
     *
     * @param name the name of the pin path
     * @param proxies the value of {@code :proxies} as EDN
     * @param settings additional keys of {@code :settings} as EDN
     */
    WeirProcess(Path namespace, String name, String proxies, String settings) {
        this.namespace = namespace;
        this.pins = BPFFS.resolve(Leftovers.ownName(Bench.NAME) + "-" + name);
        this.settings = settings;
        try {
            this.file = Files.createTempFile(Leftovers.ownName(Bench.NAME) + "-", ".edn");
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
        write(proxies);
        long start = System.nanoTime();
        this.daemon = BackgroundProcess.start(namespace, List.of(LAUNCHER.toString(), "run", "-c", file.toString()));
        try {
            daemon.await(line -> line.contains("ready") || line.contains("forwarding;"));
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
        this.startSeconds = (System.nanoTime() - start) / 1e9;
    }

    /** Writes other proxies to its configuration file, without a reload. */
    void write(String proxies) {
        try {
            Files.writeString(
                    file, "{:proxies " + proxies + "\n :settings {:pin-path \"" + pins + "\" " + settings + "}}\n");
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** The seconds from the command until it forwards. */
    double startSeconds() {
        return startSeconds;
    }

    /** Waits until the node is ready for the VIPs. */
    void awaitReady() {
        daemon.await(line -> line.contains("this host is ready for the VIPs"));
    }

    Path pins() {
        return pins;
    }

    /** The processor time of all its threads. */
    long spentNanos() {
        return daemon.spent();
    }

    double residentMegabytes() {
        return daemon.residentMegabytes();
    }

    /** Pins all its threads to a processor. */
    void pin(Core core) {
        Run.command("taskset", "-acp", Integer.toString(core.number()), Long.toString(daemon.pid()));
    }

    double anonymousMegabytes() {
        return daemon.anonymousMegabytes();
    }

    @Override
    public void close() {
        daemon.close();
        Run.status("nsenter", "--net=" + namespace, LAUNCHER.toString(), "detach", "--pin-path", pins.toString());
        try {
            Files.deleteIfExists(file);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }
}
