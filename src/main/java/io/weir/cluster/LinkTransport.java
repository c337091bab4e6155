package io.weir.cluster;

import io.scalecube.cluster.membership.MembershipProtocolImpl;
import io.scalecube.cluster.transport.api.Message;
import io.scalecube.cluster.transport.api.Transport;
import io.weir.cluster.link.DialTarget;
import io.weir.cluster.link.LinkKind;
import io.weir.cluster.link.Links;
import io.weir.cluster.link.PeerAddress;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import reactor.core.publisher.BufferOverflowStrategy;
import reactor.core.publisher.Flux;
import reactor.core.publisher.Mono;
import reactor.core.publisher.MonoSink;
import reactor.core.publisher.Sinks;

/**
 * Carries scalecube's membership messages over Weir's cluster connections. Sending never blocks, but may lose messages.
 */
final class LinkTransport implements Transport {

    /** A dummy seed address. With no seed or peer, the scalecube library would stop its periodic membership sync. */
    static final String DUMMY_SEED = "missing:1";

    /** The limit for queued messages, far above normal load. Excess messages are dropped like lost packets. */
    private static final int QUEUE_CAPACITY = 16_384;

    private static final Duration EMIT_TIMEOUT = Duration.ofSeconds(3);

    private final String address;
    private final Links links;
    private final AllowlistCodec codec;
    private final UnaryOperator<PeerAddress> resolver;
    private final Supplier<Collection<PeerAddress>> missingPeers;
    private final Sinks.Many<Message> inbound = Sinks.many().multicast().directBestEffort();

    /** The pending requests by correlation id. The value is a list, because indirect pings share one id. */
    private final Map<String, List<MonoSink<Message>>> pending = new ConcurrentHashMap<>();

    private volatile boolean stopped;

    /**
     * @param resolver returns a peer's canonical address
     * @param missingPeers returns the unreachable peers that are due for a retry
     */
    LinkTransport(
            PeerAddress address,
            Links links,
            AllowlistCodec codec,
            UnaryOperator<PeerAddress> resolver,
            Supplier<Collection<PeerAddress>> missingPeers) {
        this.address = address.toString();
        this.links = links;
        this.codec = codec;
        this.resolver = resolver;
        this.missingPeers = missingPeers;
    }

    @Override
    public String address() {
        return address;
    }

    @Override
    public Mono<Transport> start() {
        return Mono.just(this);
    }

    @Override
    public Mono<Void> stop() {
        return Mono.fromRunnable(() -> {
            stopped = true;
            synchronized (inbound) {
                inbound.emitComplete(Sinks.EmitFailureHandler.busyLooping(EMIT_TIMEOUT));
            }
        });
    }

    @Override
    public boolean isStopped() {
        return stopped;
    }

    @Override
    public Mono<Void> send(String to, Message message) {
        return Mono.fromRunnable(() -> {
            byte[] bytes = codec.encode(message);
            if (MembershipProtocolImpl.SYNC.equals(message.qualifier()) && message.correlationId() == null) {
                // Also send the member list to unreachable peers, so that a split cluster reunites without a seed node.
                missingPeers.get().forEach(peer -> links.send(DialTarget.at(peer), LinkKind.CONTROL, bytes));
            }
            if (!to.equals(DUMMY_SEED)) {
                send(parse(to), bytes);
            }
        });
    }

    private void send(PeerAddress to, byte[] bytes) {
        PeerAddress advertised = resolver.apply(to);
        if (advertised.toString().equals(address)) {
            return; // the address (a VIP or host name) refers to this node itself
        }
        if (stopped || !links.send(DialTarget.at(advertised), LinkKind.CONTROL, bytes)) {
            throw new IllegalStateException("cannot queue a message to " + to);
        }
    }

    /** @throws IllegalArgumentException if the text is not a host and port */
    static PeerAddress parse(String text) {
        String host = Transport.parseHost(text);
        boolean inBrackets = host.startsWith("[") && host.endsWith("]");
        return new PeerAddress(inBrackets ? host.substring(1, host.length() - 1) : host, Transport.parsePort(text));
    }

    @Override
    public Mono<Message> requestResponse(String to, Message request) {
        if (to.equals(DUMMY_SEED)) {
            return Mono.empty();
        }
        String id = String.valueOf(request.correlationId());
        return Mono.create(sink -> {
            pending.computeIfAbsent(id, _ -> new CopyOnWriteArrayList<>()).add(sink);
            sink.onDispose(() -> removePending(id, sink));
            try {
                send(parse(to), codec.encode(request));
            } catch (RuntimeException e) {
                sink.error(e);
            }
        });
    }

    private void removePending(String id, MonoSink<Message> sink) {
        pending.computeIfPresent(id, (_, sinks) -> {
            sinks.remove(sink);
            return sinks.isEmpty() ? null : sinks;
        });
    }

    @Override
    public Flux<Message> listen() {
        return inbound.asFlux().onBackpressureBuffer(QUEUE_CAPACITY, BufferOverflowStrategy.DROP_LATEST);
    }

    /** @throws IllegalArgumentException if the peer's message is malformed */
    void receive(byte[] bytes) {
        Message message = codec.decode(bytes);
        Optional.ofNullable(message.correlationId())
                .map(pending::remove)
                .ifPresent(sinks -> sinks.forEach(sink -> sink.success(message)));
        synchronized (inbound) {
            if (!stopped) {
                inbound.emitNext(message, Sinks.EmitFailureHandler.busyLooping(EMIT_TIMEOUT));
            }
        }
    }
}
