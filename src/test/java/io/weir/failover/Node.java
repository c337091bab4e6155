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

    /** Creates a host's load balancer, which keeps its files in {@code hostDirectory}. */
    public interface BalancerFactory {
        Balancer create(Rack rack, Place place, Path hostDirectory);
    }

    private Node(Path namespace, Balancer balancer, Keepalived keepalived) {
        this.namespace = namespace;
        this.balancer = balancer;
        this.keepalived = keepalived;
    }

    /** Creates the node without starting anything. */
    public static Node create(Rack rack, Place place, Path directory, BalancerFactory factory) {
        try {
            Path hostDirectory = Files.createDirectories(directory.resolve(place.role()));
            Balancer balancer = factory.create(rack, place, hostDirectory);
            String configuration = balancer instanceof WeirBalancer weir
                    ? Keepalived.example(place, weir.pins(), hostDirectory.resolve("vrrp"))
                    : Keepalived.exampleWithoutWeir(place, balancer.notifyLines());
            return new Node(
                    rack.path(place.role()), balancer, new Keepalived(rack, place, hostDirectory, configuration));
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
    void killAndWait() {
        kill();
        processes()
                .map(ProcessHandle::of)
                .flatMap(Optional::stream)
                .forEach(process -> process.onExit().join());
    }

    private Stream<Long> processes() {
        return Stream.concat(keepalived.processes().stream(), balancer.pids().stream());
    }

    /** Sends SIGSTOP to all processes. */
    public Instant freeze() {
        return signal("STOP", processes());
    }

    public void thaw() {
        signal("CONT", processes());
    }

    /** Stops keepalived with SIGTERM, so that it hands the VIPs over to another node. */
    Instant handOver() {
        return signal("TERM", keepalived.processes().stream());
    }

    /** Sends a signal to the load balancer's processes only. */
    void signalBalancer(String signal) {
        signal(signal, balancer.pids().stream());
    }

    /** Sends a signal to the processes, and returns the time at which it was sent. */
    private Instant signal(String signal, Stream<Long> processes) {
        String pids = processes.map(String::valueOf).collect(Collectors.joining(" "));
        // Ignore errors from kill, because short-lived children of keepalived may have exited already.
        return TimedCommand.run(namespace, "kill -" + signal + " " + pids + " || true");
    }

    @Override
    public void close() {
        thawIfAlive();
        keepalived.close();
        balancer.close();
    }

    private void thawIfAlive() {
        if (!keepalived.processes().isEmpty() || !balancer.pids().isEmpty()) {
            thaw();
        }
    }
}
