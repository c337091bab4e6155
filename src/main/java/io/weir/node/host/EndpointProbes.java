// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.engine.Scheduler;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Flow;
import io.weir.model.Subscription;
import io.weir.stats.FlowStream;
import io.weir.stats.FlowStream.KnownConnection;
import io.weir.stats.FlowStream.ProbeRequest;
import io.weir.stats.FlowStream.UnknownConnection;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.concurrent.ThreadLocalRandom;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends TCP probes to find out whether the client and the target still have a connection. A probe is an empty segment
 * with a wrong sequence number. The receiver answers with an ACK if it has the connection, and otherwise with an RST
 * (RFC 9293, section 3.10.7.4). {@code bpf/flow/probe.h}, {@code bpf/unknown_reply.h} and {@code bpf/deleted.h} handle
 * the answers.
 *
 * <p>The client is probed with a SYN-ACK, which NATs and firewalls take for a retransmission and let through. They
 * would drop a plain ACK with a wrong sequence number.
 *
 * <p>The target is probed with a SYN if Weir is aborting the connection, and otherwise with an ACK. A SYN is normally
 * avoided because it could open a new connection that lacks a PROXY header.
 */
public final class EndpointProbes {
    private static final Logger LOG = LoggerFactory.getLogger(EndpointProbes.class);

    /** The size of the queue of probe requests. If a request is dropped, the data path repeats it later. */
    private static final int QUEUE_CAPACITY = 65_536;

    /**
     * The delays from the report of an unknown connection to each probe. The first delay lets a late replica arrive,
     * because the client's answer could otherwise go to the wrong target. The later probes cover packet loss, and the
     * one-second wait in {@code bpf/flow/late_replica.h}.
     */
    private static final List<Duration> UNKNOWN_CONNECTION_DELAYS =
            List.of(Duration.ofSeconds(1), Duration.ofMillis(2500), Duration.ofSeconds(4));

    /** Probes that are later than this are skipped, so that their queue stays bounded under overload. */
    private static final Duration MAX_LATENESS = Duration.ofSeconds(5);

    private record DelayedProbe(long dueNanos, UnknownConnection connection) {}

    private final Queue<DelayedProbe> delayed =
            new PriorityQueue<>((one, other) -> Long.signum(one.dueNanos() - other.dueNanos()));
    private final Function<Flow.Peer, List<Flow.Peer>> listenersOfTarget;
    private boolean hasWarned;

    private EndpointProbes(Function<Flow.Peer, List<Flow.Peer>> listenersOfTarget) {
        this.listenersOfTarget = listenersOfTarget;
    }

    /**
     * Call this in the node's network namespace, before the event stream starts.
     *
     * @param listenersOfTarget returns the VIPs and ports from which to probe the client of a connection without a flow
     */
    public static void start(
            Scheduler scheduler, FlowStream events, Function<Flow.Peer, List<Flow.Peer>> listenersOfTarget) {
        Subscription<ProbeRequest> requests = events.subscribeToProbes(QUEUE_CAPACITY);
        EndpointProbes probes = new EndpointProbes(listenersOfTarget);
        scheduler.loop("probes", () -> probes.handleNext(requests));
    }

    /** Handles the next request, or else a delayed probe. Requests come first, because their queue is bounded. */
    private void handleNext(Subscription<ProbeRequest> requests) throws InterruptedException {
        DelayedProbe next = delayed.peek();
        Duration wait = next == null ? Duration.ofMinutes(1) : Duration.ofNanos(next.dueNanos() - System.nanoTime());
        if (wait.plus(MAX_LATENESS).isNegative()) {
            delayed.remove();
            return;
        }
        Optional<ProbeRequest> request = requests.next(wait);
        if (request.isPresent()) {
            handle(request.get());
        } else if (next != null) {
            UnknownConnection connection = delayed.remove().connection();
            listenersOfTarget.apply(connection.target()).forEach(vip -> probeClient(vip, connection.client()));
        }
    }

    private void handle(ProbeRequest request) {
        switch (request) {
            case KnownConnection connection -> probeBothEnds(connection);
            case UnknownConnection connection ->
                UNKNOWN_CONNECTION_DELAYS.forEach(
                        delay -> delayed.add(new DelayedProbe(System.nanoTime() + delay.toNanos(), connection)));
        }
    }

    private void probeBothEnds(KnownConnection request) {
        request.target().ifPresent(target -> {
            int zone = target.zone()
                    .map(name -> NetworkInterfaces.index(name).orElse(0))
                    .orElse(0);
            int flags = request.isDeleted() ? TcpSegment.SYN : TcpSegment.ACK;
            send(request.source(), new Flow.Peer(target.address(), target.port()), zone, flags);
        });
        probeClient(request.vip(), request.client());
    }

    private void probeClient(Flow.Peer vip, Flow.Peer client) {
        send(vip, client, 0, TcpSegment.SYN | TcpSegment.ACK);
    }

    private void send(Flow.Peer from, Flow.Peer to, int zone, int flags) {
        try {
            new TcpSegment(from.address(), from.port(), to.address(), to.port())
                    .send(flags, ThreadLocalRandom.current().nextInt(), zone);
        } catch (KernelException e) {
            if (!hasWarned) {
                hasWarned = true;
                LOG.warn(
                        "cannot send an endpoint probe to {}: {}. Idle connections may miss a reset, or stay counted after a failover; check that Weir has"
                                + " CAP_NET_RAW and a route",
                        to,
                        e.getMessage());
            }
        }
    }
}
