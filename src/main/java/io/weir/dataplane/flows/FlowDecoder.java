// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.flows;

import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.abi.Tunnel;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;

/** Converts records of the flow table to the form that is sent to peers. Not thread-safe. */
final class FlowDecoder {

    private static final int CACHE_BITS = 8;

    private final Jiffies jiffies;
    private final long now;
    private final Map<Integer, String> proxyNames;
    private final IntFunction<IpAddress> sources;

    /** Many flows have the same VIP, target and proxy, so these values are decoded once and shared. */
    private final Destination[] cache = new Destination[1 << CACHE_BITS];

    /** The first three components are the cache key. */
    private record Destination(
            long rawVip,
            long rawTarget,
            int proxyNumber,
            Protocol protocol,
            Flow.Peer vip,
            Endpoint target,
            String proxy) {}

    /** @param now the time from which ages are computed, in jiffies */
    FlowDecoder(Jiffies jiffies, long now, Map<Integer, String> proxyNames, IntFunction<IpAddress> sources) {
        this.jiffies = jiffies;
        this.now = now;
        this.proxyNames = proxyNames;
        this.sources = sources;
    }

    FlowRecord decode(StoredFlow stored) {
        // Cache only IPv4 destinations. An IPv6 address does not fit into the cache key, so keys could collide.
        Destination destination = stored.isIpv4Only() ? cachedDestination(stored) : destination(stored);
        return new FlowRecord(
                destination.protocol(),
                stored.client(),
                destination.vip(),
                destination.target(),
                destination.proxy(),
                jiffies.millis(Jiffies.elapsed(stored.getU32(FlowAbi.Flow.CREATED), now)),
                jiffies.millis(Jiffies.elapsed(stored.getU32(FlowAbi.Flow.SEEN), now)),
                stored.splice(),
                stored.source(sources),
                Tunnel.directReturn(stored.getByte(FlowAbi.Flow.MODE), stored.tunnel()),
                CloseFlags.masked(stored.getByte(FlowAbi.Flow.FLAGS)));
    }

    private Destination cachedDestination(StoredFlow stored) {
        long vip = stored.rawVip();
        long target = stored.rawTarget();
        int slot = (int) ((vip * 31 + target) * 0x9E3779B97F4A7C15L >>> Long.SIZE - CACHE_BITS);
        Destination cached = cache[slot];
        if (cached == null
                || cached.rawVip() != vip
                || cached.rawTarget() != target
                || cached.proxyNumber() != stored.proxy()) {
            cache[slot] = destination(stored);
        }
        return cache[slot];
    }

    private Destination destination(StoredFlow stored) {
        Flow.Peer target = stored.target();
        return new Destination(
                stored.rawVip(),
                stored.rawTarget(),
                stored.proxy(),
                Protocol.ofNumber(stored.protocol()),
                stored.vip(),
                new Endpoint(target.address(), Optional.empty(), target.port()),
                proxyNames.getOrDefault(stored.proxy(), ""));
    }
}
