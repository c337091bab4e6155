package io.weir.flow;

import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TranslatedSource;
import java.time.Duration;
import java.util.Optional;

/**
 * An established flow, as sent to other nodes. Times are relative, because the nodes' clocks differ.
 *
 * @param proxy the proxy's name; empty if the proxy was removed
 * @param idleMillis accurate to about a second
 * @param splice present if Weir answered the client's handshake itself
 * @param source present if the flow uses source NAT
 * @param closeFlags the FINs and RSTs seen so far; ignored when nodes compare their flows
 */
public record FlowRecord(
        Protocol protocol,
        Flow.Peer client,
        Flow.Peer vip,
        Endpoint target,
        String proxy,
        // Not a Duration: converting a Duration needs slow divisions, and there can be millions of flows.
        long ageMillis,
        long idleMillis,
        Optional<Flow.Splice> splice,
        Optional<TranslatedSource> source,
        Optional<DirectReturn> directReturn,
        CloseFlags closeFlags) {

    /** Flows from loopback addresses are not replicated: a peer could have an unrelated flow with the same key. */
    public boolean isReplicated() {
        return !client.address().isLoopback();
    }

    public FlowRecord(
            Protocol protocol,
            Flow.Peer client,
            Flow.Peer vip,
            Endpoint target,
            String proxy,
            Duration age,
            Duration idle) {
        this(
                protocol,
                client,
                vip,
                target,
                proxy,
                age.toMillis(),
                idle.toMillis(),
                Optional.empty(),
                Optional.empty(),
                Optional.empty(),
                CloseFlags.NONE);
    }

    public Duration age() {
        return Duration.ofMillis(ageMillis);
    }

    public Duration idle() {
        return Duration.ofMillis(idleMillis);
    }

    public FlowRecord withCloseFlags(CloseFlags flags) {
        return new FlowRecord(
                protocol, client, vip, target, proxy, ageMillis, idleMillis, splice, source, directReturn, flags);
    }

    FlowRecord withoutIdleTime() {
        return olderBy(0, -idleMillis);
    }

    FlowRecord olderBy(long moreAgeMillis, long moreIdleMillis) {
        long age = ageMillis + moreAgeMillis;
        long idle = idleMillis + moreIdleMillis;
        return new FlowRecord(
                protocol, client, vip, target, proxy, age, idle, splice, source, directReturn, closeFlags);
    }

    public boolean crossesFamilies() {
        return source.isPresent()
                && target.address().family() != client.address().family();
    }

    FlowKind kind() {
        if (directReturn.isPresent()) {
            return FlowKind.DIRECT;
        }
        if (source.isPresent()) {
            if (source.get().staysWithHost()) {
                return FlowKind.HOST_BOUND;
            }
            return crossesFamilies() ? FlowKind.CROSS_FAMILY : FlowKind.TRANSLATED;
        }
        return splice.isPresent() ? FlowKind.SPLICED : FlowKind.PLAIN;
    }
}
