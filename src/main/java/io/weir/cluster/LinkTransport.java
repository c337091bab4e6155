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
 * Sends scalecube's messages over links. A message is queued or refused at once. Being queued does not mean that it
 * arrives, and scalecube does not expect that.
 *
 * <p>Each time scalecube sends its member table to a node, the same message goes to a missing peer. So the parts of a
 * divided cluster find each other again, even if no seed names them.
 */
final class LinkTransport implements Transport {

    /** A pseudo seed for missing peers. With it, scalecube always has a node to send its table to. */
    static final String MISSING = "missing:1";

    /** Far more than are queued normally. Messages beyond it are dropped, as on a bad network. */
    private static final int WAITING = 16_384;

    private static final Duration EMITTING = Duration.ofSeconds(3);

    private final String address;
    private final Links links;
    private final AllowlistCodec codec;
    private final UnaryOperator<PeerAddress> resolver;
    private final Supplier<Collection<PeerAddress>> missing;
    private final Sinks.Many<Message> arrived = Sinks.many().multicast().directBestEffort();

    /** Waiting requests by correlation id. Indirect pings of the same member share one id. */
    private final Map<String, List<MonoSink<Message>>> asked = new ConcurrentHashMap<>();

    private volatile boolean stopped;

    /**
     * @param resolver returns the address where the node at an address is reached
     * @param missing returns some peers that should be members and are not, different ones each time
     */
    LinkTransport(
            PeerAddress address,
            Links links,
            AllowlistCodec codec,
            UnaryOperator<PeerAddress> resolver,
            Supplier<Collection<PeerAddress>> missing) {
        this.address = address.toString();
        this.links = links;
        this.codec = codec;
        this.resolver = resolver;
        this.missing = missing;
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
            synchronized (arrived) {
                arrived.emitComplete(Sinks.EmitFailureHandler.busyLooping(EMITTING));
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
            byte[] bytes = codec.bytes(message);
            if (MembershipProtocolImpl.SYNC.equals(message.qualifier()) && message.correlationId() == null) {
                missing.get().forEach(peer -> links.send(DialTarget.at(peer), LinkKind.CONTROL, bytes));
            }
            if (!to.equals(MISSING)) {
                send(parse(to), bytes);
            }
        });
    }

    private void send(PeerAddress to, byte[] bytes) {
        PeerAddress own = resolver.apply(to);
        if (own.toString().equals(address)) {
            return; // a VIP or name of this node
        }
        if (stopped || !links.send(DialTarget.at(own), LinkKind.CONTROL, bytes)) {
            throw new IllegalStateException("no room for a message to " + to);
        }
    }

    /** @throws IllegalArgumentException if it is not an address */
    static PeerAddress parse(String text) {
        String host = Transport.parseHost(text);
        boolean inBrackets = host.startsWith("[") && host.endsWith("]");
        return new PeerAddress(inBrackets ? host.substring(1, host.length() - 1) : host, Transport.parsePort(text));
    }

    @Override
    public Mono<Message> requestResponse(String to, Message request) {
        if (to.equals(MISSING)) {
            return Mono.empty();
        }
        String id = String.valueOf(request.correlationId());
        return Mono.create(sink -> {
            asked.computeIfAbsent(id, _ -> new CopyOnWriteArrayList<>()).add(sink);
            sink.onDispose(() -> forget(id, sink));
            try {
                send(parse(to), codec.bytes(request));
            } catch (RuntimeException refused) {
                sink.error(refused);
            }
        });
    }

    private void forget(String id, MonoSink<Message> sink) {
        asked.computeIfPresent(id, (_, sinks) -> {
            sinks.remove(sink);
            return sinks.isEmpty() ? null : sinks;
        });
    }

    @Override
    public Flux<Message> listen() {
        return arrived.asFlux().onBackpressureBuffer(WAITING, BufferOverflowStrategy.DROP_LATEST);
    }

    /**
     * Takes a message from a peer.
     *
     * @throws IllegalArgumentException if it is malformed
     */
    void receive(byte[] bytes) {
        Message message = codec.message(bytes);
        Optional.ofNullable(message.correlationId())
                .map(asked::remove)
                .ifPresent(sinks -> sinks.forEach(sink -> sink.success(message)));
        synchronized (arrived) {
            if (!stopped) {
                arrived.emitNext(message, Sinks.EmitFailureHandler.busyLooping(EMITTING));
            }
        }
    }
}
