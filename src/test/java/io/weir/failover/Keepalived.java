package io.weir.failover;

import io.weir.failover.Rack.Place;
import io.weir.testing.BackgroundProcess;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * Runs keepalived on one host, with one of Weir's example configurations. With three hosts, both VRRP backups use the
 * same example. The third host gets a much lower priority, so that the backups do not take over at the same time.
 */
public final class Keepalived implements AutoCloseable {

    private static final Path EXAMPLES =
            Path.of(System.getProperty("weir.root", "."), "cluster-config").toAbsolutePath();

    private final Rack rack;
    private final Place place;
    private final Path directory;
    private Optional<BackgroundProcess> daemon = Optional.empty();

    /**
     * Writes keepalived.conf without starting keepalived.
     *
     * @param directory the directory for this host's files
     * @param configuration the text of keepalived.conf; see {@link #example}
     */
    public Keepalived(Rack rack, Place place, Path directory, String configuration) {
        this.rack = rack;
        this.place = place;
        this.directory = directory;
        try {
            Files.writeString(configFile(), configuration);
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /**
     * Returns the example keepalived.conf of a host, set up to run {@code weir-ready} on the given BPF pin path.
     *
     * @param fifo the FIFO to which keepalived writes its VRRP state changes
     */
    public static String example(Place place, Path pins, Path fifo) {
        return readExample(place)
                .replace("/usr/libexec/keepalived/weir-ready", EXAMPLES.resolve("weir-ready") + " " + pins)
                .replace("/run/weir/vrrp", fifo.toString());
    }

    /**
     * Returns the example keepalived.conf without the parts that are specific to Weir.
     *
     * @param notifications the lines to add to the sync group
     */
    static String exampleWithoutWeir(Place place, String notifications) {
        return readExample(place)
                .replaceAll("(?m)^ *vrrp_notify_fifo .*$", "")
                .replaceAll("(?s)vrrp_script weir_ready \\{.*?\n\\}", "")
                .replaceAll("(?s) *track_script \\{.*?\\}", notifications);
    }

    private static String readExample(Place place) {
        try {
            return place == Place.THREE
                    ? Files.readString(EXAMPLES.resolve("keepalived-lb-2.conf"))
                            .replace("router_id lb-2", "router_id lb-3")
                            .replace("priority 253", "priority 200")
                    : Files.readString(EXAMPLES.resolve("keepalived-" + place.role() + ".conf"));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private Path configFile() {
        return directory.resolve("keepalived.conf");
    }

    /**
     * Starts keepalived, after removing any addresses and PID files left by an earlier run.
     *
     * <p>Syslog output is disabled. Without a syslog daemon it would go to the serial console, where a write blocks a
     * CPU for tens of milliseconds and delays the failover.
     */
    public void start() {
        removeStaleState();
        daemon = Optional.of(BackgroundProcess.start(
                rack.path(place.role()),
                List.of(
                        "keepalived",
                        "--dont-fork",
                        "--log-console",
                        "--log-detail",
                        "--no-syslog",
                        "--vrrp",
                        "--use-file=" + configFile(),
                        "--pid=" + directory.resolve("keepalived.pid"),
                        "--vrrp_pid=" + directory.resolve("vrrp.pid"))));
        daemon.get().awaitLine(line -> line.contains("Startup complete"));
    }

    /**
     * Removes the VIPs, gateway addresses and PID files that a killed keepalived leaves behind. If an old PID file
     * stayed and its PID were reused, keepalived would think that it is already running.
     */
    private void removeStaleState() {
        for (String address : List.of(
                Rack.VIP + "/32 dev eth0",
                Rack.VIP6 + "/128 dev eth0",
                Rack.GATEWAY + "/24 dev eth1",
                Rack.GATEWAY6 + "/64 dev eth1")) {
            rack.in(place.role(), "ip addr del " + address + " 2>/dev/null || true");
        }
        for (String file : List.of("keepalived.pid", "vrrp.pid")) {
            try {
                Files.deleteIfExists(directory.resolve(file));
            } catch (IOException failed) {
                throw new UncheckedIOException(failed);
            }
        }
    }

    /** Returns the PIDs of keepalived's processes, with the children before their parent. */
    public List<Long> processes() {
        return daemon.filter(BackgroundProcess::isAlive)
                .map(BackgroundProcess::pids)
                .orElse(List.of());
    }

    /** Waits until keepalived has logged the given text. Lines from before its last start do not count. */
    public void await(String text) {
        daemon.orElseThrow().awaitLine(line -> line.contains(text));
    }

    /** Returns the lines that keepalived has logged since its last start. */
    List<String> logLines() {
        return daemon.map(BackgroundProcess::output).orElse(List.of());
    }

    /** Stops keepalived with SIGTERM, which makes it notify its peer. */
    public void stop() {
        daemon.ifPresent(BackgroundProcess::close);
        daemon = Optional.empty();
    }

    /** Runs {@code keepalived --config-test} and returns the errors that it prints. */
    public String checkConfig() {
        return Run.command(
                "nsenter",
                "--net=" + rack.path(place.role()),
                "keepalived",
                "--config-test",
                "--vrrp",
                "--use-file=" + configFile());
    }

    @Override
    public void close() {
        stop();
    }
}
