package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.Optional;

/**
 * A confirmed flow, as nodes send it to each other. It has ages instead of timestamps, because the clocks of hosts
 * differ.
 *
 * @param client the client's address and port
 * @param vip the address and port that the client connects to. With protocol and client, it identifies the flow
 * @param target the backend
 * @param proxy the name of the proxy that accepted the flow; empty if that is no longer configured
 * @param age the time since the flow was confirmed
 * @param idle the time since the flow's last packet, in whole seconds
 * @param splice the sequence offset and window scales of a spliced flow
 * @param source the translated source that the target sees instead of the client
 * @param directReturn how packets reach a target that answers the client directly
 * @param closeFlags the FINs and RSTs seen so far. They are not part of the flow's identity or fingerprint
 */
public record FlowRecord(
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        Endpoint target,
        String proxy,
        Duration age,
        Duration idle,
        Optional<Flow.Splice> splice,
        Optional<TranslatedSource> source,
        Optional<DirectReturn> directReturn,
        CloseFlags closeFlags) {

    /**
     * Whether the flow is replicated to peers. Flows of loopback clients are not, because every host has the same
     * loopback addresses, so a peer could have a different flow with the same key.
     */
    public boolean isReplicated() {
        return !client.address().isLoopback();
    }

    /** A flow without source translation or direct return. */
    public FlowRecord(
            Protocol protocol,
            Flow.Peer client,
            Flow.Peer vip,
            Endpoint target,
            String proxy,
            Duration age,
            Duration idle,
            Optional<Flow.Splice> splice) {
        this(
                protocol,
                client,
                vip,
                target,
                proxy,
                age,
                idle,
                splice,
                Optional.empty(),
                Optional.empty(),
                CloseFlags.NONE);
    }

    /** A flow that is not spliced. */
    public FlowRecord(
            Protocol protocol,
            Flow.Peer client,
            Flow.Peer vip,
            Endpoint target,
            String proxy,
            Duration age,
            Duration idle) {
        this(protocol, client, vip, target, proxy, age, idle, Optional.empty());
    }

    public FlowRecord withSplice(Optional<Flow.Splice> other) {
        return new FlowRecord(protocol, client, vip, target, proxy, age, idle, other, source, directReturn, closeFlags);
    }

    public FlowRecord withSource(Optional<TranslatedSource> other) {
        return new FlowRecord(protocol, client, vip, target, proxy, age, idle, splice, other, directReturn, closeFlags);
    }

    public FlowRecord withDirectReturn(Optional<DirectReturn> other) {
        return new FlowRecord(protocol, client, vip, target, proxy, age, idle, splice, source, other, closeFlags);
    }

    public FlowRecord withCloseFlags(CloseFlags other) {
        return new FlowRecord(protocol, client, vip, target, proxy, age, idle, splice, source, directReturn, other);
    }

    FlowKind kind() {
        if (directReturn.isPresent()) {
            return FlowKind.DIRECT;
        }
        if (source.isPresent()) {
            return source.get().staysWithHost() ? FlowKind.HOST_BOUND : FlowKind.TRANSLATED;
        }
        return splice.isPresent() ? FlowKind.SPLICED : FlowKind.PLAIN;
    }
}
