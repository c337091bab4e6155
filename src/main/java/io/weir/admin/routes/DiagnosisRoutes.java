// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.engine.Snapshot;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.SniRoute;
import io.weir.model.TargetName;
import io.weir.stats.diagnosis.ExplainQuery;
import io.weir.stats.diagnosis.Explanation;
import io.weir.stats.diagnosis.Frame;
import io.weir.stats.diagnosis.Inspection;
import io.weir.stats.diagnosis.Inspection.TracedPacket;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/** HTTP routes that trace packets, or that explain how a connection would be handled. */
public record DiagnosisRoutes(ManagedNode node, EventStreams events) {

    private static final Duration POLL_INTERVAL = Duration.ofMillis(25);
    /** How often to send a heartbeat, which detects disconnected clients. */
    private static final int POLLS_PER_HEARTBEAT = 10;

    /**
     * @param text a summary of addresses, ports and flags
     * @param head the first bytes of the Ethernet frame, in base64
     * @param length the length of the whole frame
     */
    public record FrameView(String text, String head, int length, boolean icmp) {

        static FrameView of(Frame frame) {
            return new FrameView(frame.text(), frame.base64(), frame.length(), frame.isIcmp());
        }
    }

    /**
     * @param hook {@code xdp}, {@code tc} or {@code egress}
     * @param verdict what happened to the packet. Verdicts and reasons are named as in {@code lb_verdicts_total}
     * @param out the outgoing frame; null if the packet was dropped
     */
    public record PacketView(
            String time,
            String hook,
            String interfaceName,
            Optional<String> proxy,
            String client,
            Optional<String> target,
            String verdict,
            Optional<String> reason,
            FrameView in,
            Optional<FrameView> out) {

        static PacketView of(TracedPacket packet) {
            return new PacketView(
                    packet.time().truncatedTo(ChronoUnit.MICROS).toString(),
                    packet.hook(),
                    packet.interfaceName(),
                    packet.proxy(),
                    packet.client().toString(),
                    packet.target().map(Object::toString),
                    packet.verdict(),
                    packet.reason(),
                    FrameView.of(packet.in()),
                    packet.out().map(FrameView::of));
        }
    }

    /** Reports how many packets the trace has skipped so far. */
    public record OmittedView(Optional<Long> omitted) {}

    List<Route> routes() {
        return List.of(
                Route.get("explain", "Explain how a connection would be handled now")
                        .needs(Route.Access.CLIENTS)
                        .query("client", "an address, with or without a port")
                        .query("vip", "the address and port that the client connects to")
                        .query("udp", "true for UDP", boolean.class)
                        .query("sni", "the server name in the TLS hello")
                        .returns(Explanation.class, this::explain),
                Route.post("trace", "Trace packets as server-sent events; the event 'omitted' counts skipped packets")
                        .query("client", "filter by client prefix")
                        .query("proxy", "filter by proxy")
                        .query("target", "filter by target, with or without a port")
                        .streams(PacketView.class, this::trace));
    }

    private Explanation explain(Request request) {
        Endpoint client = request.query("client", TargetName::address)
                .orElseThrow(() -> HttpError.invalid("?client", "is missing; write the client's address"));
        Endpoint vip = request.query("vip", Endpoint::parse)
                .orElseThrow(() -> HttpError.invalid("?vip", "is missing; write an address and a port"));
        if (client.address().family() != vip.address().family()) {
            throw HttpError.invalid(
                    "?vip",
                    "the client and the VIP are of different address families; give both as IPv4 or both as IPv6");
        }
        ExplainQuery query = new ExplainQuery(
                request.flag("udp") ? Protocol.UDP : Protocol.TCP,
                client.address(),
                Optional.of(client.port()).filter(_ -> client.hasPort()),
                new Flow.Peer(vip.address(), vip.port()),
                request.query("sni", SniRoute::normalised));
        return node.diagnosis().explain(query, node.cluster()::nameOf, node.rebalances()::steering);
    }

    private Route.Stream trace(Request request) {
        Optional<String> proxy = request.query("proxy");
        proxy.ifPresent(node::proxy);
        Supplier<Optional<Integer>> number =
                () -> proxy.flatMap(node.operations().status()::proxy).map(Snapshot.ProxyStatus::number);
        Optional<Endpoint> target = request.query("target", TargetName::address);
        target.ifPresent(this::requireTarget);
        Inspection.Filter filter = new Inspection.Filter(request.query("client", Cidr::parse), number.get(), target);
        return response -> {
            Optional<Inspection.Trace> started = node.diagnosis().inspection().trace(filter);
            try (Inspection.Trace trace = started.orElseThrow(
                    () -> HttpError.notNow("another trace is running on this node; stop it first"))) {
                sendPackets(trace, () -> number.get().equals(filter.proxy()), EventStreams.begin(response));
            }
        };
    }

    private void requireTarget(Endpoint target) {
        if (node.operations().status().targets().values().stream()
                .noneMatch(known -> known.address().equals(target.address())
                        && (!known.hasPort() || !target.hasPort() || known.port() == target.port()))) {
            throw HttpError.notFound("unknown-target", "there is no target " + target + "; 'weir status' lists them");
        }
    }

    /** Streams traced packets to the client. Stops if the traced proxy is removed, because its ID becomes invalid. */
    private void sendPackets(Inspection.Trace trace, BooleanSupplier hasProxy, OutputStream out)
            throws IOException, InterruptedException {
        BooleanSupplier isAuthorized = events.whileAuthorized();
        for (int polls = 0; isAuthorized.getAsBoolean() && hasProxy.getAsBoolean(); polls++) {
            StringBuilder text = new StringBuilder();
            trace.read().forEach(packet -> text.append(EventStreams.event("packet", PacketView.of(packet))));
            if (polls % POLLS_PER_HEARTBEAT == 0) {
                text.append(EventStreams.event("omitted", new OmittedView(Optional.of(trace.omitted()))));
            }
            EventStreams.send(out, text.toString());
            Thread.sleep(POLL_INTERVAL);
        }
    }
}
