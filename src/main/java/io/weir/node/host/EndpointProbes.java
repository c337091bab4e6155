// SPDX-License-Identifier: Apache-2.0
package io.weir.node.host;

import io.weir.engine.Scheduler;
import io.weir.linux.KernelException;
import io.weir.linux.net.NetworkInterfaces;
import io.weir.model.Flow;
import io.weir.stats.FlowStream;
import io.weir.stats.FlowStream.ProbeRequest;
import java.util.concurrent.ThreadLocalRandom;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sends TCP probes to find out whether the client and the target still have a connection. A probe is an empty segment
 * with a wrong sequence number. The receiver answers with an ACK if it has the connection, and otherwise with an RST
 * (RFC 9293, section 3.10.7.4). {@code bpf/flow/probe.h} and {@code bpf/deleted.h} handle the answers.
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

    private boolean hasWarned;

    private EndpointProbes() {}

    /** Call this in the node's network namespace, before the event stream starts. */
    public static void start(Scheduler scheduler, FlowStream events) {
        scheduler.consume("probes", events.subscribeToProbes(QUEUE_CAPACITY), new EndpointProbes()::probe);
    }

    private void probe(ProbeRequest request) {
        request.target().ifPresent(target -> {
            int zone = target.zone()
                    .map(name -> NetworkInterfaces.index(name).orElse(0))
                    .orElse(0);
            int flags = request.isDeleted() ? TcpSegment.SYN : TcpSegment.ACK;
            send(request.source(), new Flow.Peer(target.address(), target.port()), zone, flags);
        });
        send(request.vip(), request.client(), 0, TcpSegment.SYN | TcpSegment.ACK);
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
