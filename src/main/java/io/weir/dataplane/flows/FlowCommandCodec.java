package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi.FlowOrder;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.Tunnel;
import io.weir.dataplane.maps.BpfMaps;
import io.weir.dataplane.maps.SourceTable;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Supplier;

/** Converts replicated flows to the data path's commands. See also {@link FlowDecoder}. Not thread-safe. */
public final class FlowCommandCodec {

    /** Caps a flow's age well below 2^31 jiffies, where 32-bit time comparisons overflow. */
    private static final long MAX_AGE_JIFFIES = 1L << 30;

    /** The number used for any proxy that is not configured on this node. Proxy numbers have 24 bits. */
    private static final int UNKNOWN_PROXY = 0xffffff;

    private final Jiffies jiffies;
    private final Supplier<Map<Integer, String>> proxyNames;
    private Map<Integer, String> cachedNames = Map.of();
    private Map<String, Integer> proxyNumbers = Map.of();
    private String lastProxy = "";
    private int lastProxyNumber = UNKNOWN_PROXY;

    /** @param proxyNames supplies a map from proxy number to name. The map is cached, so it must be immutable */
    public FlowCommandCodec(Jiffies jiffies, Supplier<Map<Integer, String>> proxyNames) {
        this.jiffies = jiffies;
        this.proxyNames = proxyNames;
    }

    public static void writeEndpoints(byte[] command, Flow.Peer client, Flow.Peer vip, Flow.Peer target, int protocol) {
        writeKey(command, client, vip, protocol);
        writeTarget(command, target.address(), target.port());
    }

    private static void writeTarget(byte[] command, IpAddress address, int port) {
        writeAddress(command, FlowOrder.TARGET, address);
        FlowOrder.TARGET_PORT.setShort(command, port);
    }

    static void writeKey(byte[] command, Flow.Peer client, Flow.Peer vip, int protocol) {
        writeAddress(command, FlowOrder.CLIENT, client.address());
        writeAddress(command, FlowOrder.VIP, vip.address());
        FlowOrder.CLIENT_PORT.setShort(command, client.port());
        FlowOrder.VIP_PORT.setShort(command, vip.port());
        FlowOrder.PROTOCOL.setByte(command, protocol);
        FlowOrder.FAMILY.setByte(command, Addresses.number(client.address().family()));
    }

    /** The caller must zero {@code command} first, because an IPv4 address fills only part of the field. */
    private static void writeAddress(byte[] command, Field field, IpAddress address) {
        if (address.family() == IpAddress.Family.V4) {
            field.setU32(command, address.low());
        } else {
            System.arraycopy(address.bytes(), 0, command, field.offset(), field.size());
        }
    }

    void write(byte[] command, int operation, int owner, FlowRecord flow, SourceTable sources) {
        Endpoint target = flow.target();
        writeKey(command, flow.client(), flow.vip(), flow.protocol().number());
        writeTarget(command, target.address(), target.port());
        FlowOrder.AGE.setU32(command, toJiffies(flow.ageMillis()));
        FlowOrder.IDLE.setU32(command, toJiffies(flow.idleMillis()));
        FlowOrder.OWNER.setByte(command, owner);
        Abi.writeProxy(command, proxyNumber(flow.proxy()));
        FlowOrder.WORK.setByte(command, operation);
        FlowOrder.FLAGS.setByte(command, flow.closeFlags().bits());
        if (flow.splice().isPresent()) {
            Flow.Splice splice = flow.splice().get();
            FlowOrder.ACKNOWLEDGMENT.set(command, Integer.toUnsignedLong(splice.offset()));
            FlowOrder.SCALES.setByte(command, splice.scales());
        }
        if (flow.directReturn().isPresent()) {
            FlowOrder.MODE.setByte(command, FlowAbi.MODE_DSR);
            FlowOrder.TUNNEL.set(command, Tunnel.of(flow.directReturn().get(), target.address()));
            FlowOrder.SOURCE.setByte(command, FlowAbi.SOURCE_VIP); // must match dsr_begin() in bpf/mode/dsr.h
        }
        if (flow.source().isPresent()) {
            Flow.Peer source = flow.source().get().peer();
            boolean isVip = source.address().equals(flow.vip().address());
            FlowOrder.MODE.setByte(
                    command, FlowAbi.MODE_FULL_NAT | (flow.crossesFamilies() ? FlowAbi.MODE_CROSS_FAMILY : 0));
            FlowOrder.SOURCE.setByte(command, isVip ? FlowAbi.SOURCE_VIP : sources.number(source.address()));
            FlowOrder.SOURCE_PORT.setShort(command, source.port());
        }
    }

    boolean hasUnknownProxy(FlowRecord flow) {
        return proxyNumber(flow.proxy()) == UNKNOWN_PROXY;
    }

    /** Reads the current proxy numbers. Call this before each batch of calls to {@link #write}. */
    void refreshProxyNumbers() {
        Map<Integer, String> latest = proxyNames.get();
        if (latest != cachedNames) {
            cachedNames = latest;
            proxyNumbers = new HashMap<>();
            latest.forEach((number, name) -> proxyNumbers.put(name, number));
            lookUp(lastProxy);
        }
    }

    @SuppressWarnings("ReferenceEquality") // the flows of a frame share their proxy's name
    private int proxyNumber(String proxy) {
        return proxy == lastProxy ? lastProxyNumber : lookUp(proxy);
    }

    private int lookUp(String proxy) {
        lastProxy = proxy;
        lastProxyNumber = proxyNumbers.getOrDefault(proxy, UNKNOWN_PROXY);
        return lastProxyNumber;
    }

    long toJiffies(long millis) {
        return millis == 0 ? 0 : Math.min(jiffies.ofMillis(millis), MAX_AGE_JIFFIES);
    }

    /** @param now the current time, in jiffies */
    FlowDecoder decoder(long now, BpfMaps maps) {
        return new FlowDecoder(jiffies, now, proxyNames.get(), SourceTable.reader(maps));
    }
}
