package io.weir.failover;

import io.weir.failover.Rack.Place;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A host with a load balancer and keepalived, with methods to inject faults. */
public final class Node implements AutoCloseable {

    private final Path namespace;
    private final Balancer balancer;
    private final Keepalived keepalived;

    /** Creates the load balancer of a host. {@code files} is the directory for the load balancer's files. */
    public interface Maker {
        Balancer make(Rack rack, Place place, Path files);
    }

    private Node(Path namespace, Balancer balancer, Keepalived keepalived) {
        this.namespace = namespace;
        this.balancer = balancer;
        this.keepalived = keepalived;
    }

    /** Creates the node without starting anything. */
    public static Node on(Rack rack, Place place, Path directory, Maker maker) {
        try {
            Path files = Files.createDirectories(directory.resolve(place.role()));
            Balancer balancer = maker.make(rack, place, files);
            String configuration = balancer instanceof WeirBalancer weir
                    ? Keepalived.example(place, weir.pins(), files.resolve("vrrp"))
                    : Keepalived.foreign(place, balancer.notifications());
            return new Node(rack.path(place.role()), balancer, new Keepalived(rack, place, files, configuration));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    public Balancer balancer() {
        return balancer;
    }

    public Keepalived keepalived() {
        return keepalived;
    }

    /** Sends SIGKILL to all of the node's processes, and returns immediately. */
    public Instant kill() {
        return signal("KILL", processes());
    }

    /** Kills all of the node's processes and waits until they have ended. */
    void end() {
        kill();
        processes()
                .map(ProcessHandle::of)
                .flatMap(Optional::stream)
                .forEach(process -> process.onExit().join());
    }

    private Stream<Long> processes() {
        return Stream.concat(keepalived.processes().stream(), balancer.processes().stream());
    }

    /** Sends SIGSTOP to all processes. */
    public Instant freeze() {
        return signal("STOP", processes());
    }

    public void thaw() {
        signal("CONT", processes());
    }

    /** Stops keepalived with SIGTERM, so that it hands the VIPs over to another node. */
    Instant retire() {
        return signal("TERM", keepalived.processes().stream());
    }

    /** Sends a signal to the load balancer's processes only. */
    void signalBalancer(String signal) {
        signal(signal, balancer.processes().stream());
    }

    /** Sends a signal to the processes, and returns the time at which it was sent. */
    private Instant signal(String signal, Stream<Long> processes) {
        String pids = processes.map(String::valueOf).collect(Collectors.joining(" "));
        // Ignore errors from kill, because short-lived children of keepalived may have exited already.
        return Timed.now(namespace, "kill -" + signal + " " + pids + " || true");
    }

    @Override
    public void close() {
        thawIfAny();
        keepalived.close();
        balancer.close();
    }

    private void thawIfAny() {
        if (!keepalived.processes().isEmpty() || !balancer.processes().isEmpty()) {
            thaw();
        }
    }
}
