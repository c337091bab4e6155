package io.weir.dataplane.flows;

import io.weir.dataplane.abi.Addresses;
import io.weir.dataplane.abi.Field;
import io.weir.dataplane.abi.FlowAbi;
import io.weir.dataplane.abi.FlowCommandAbi;
import io.weir.dataplane.abi.Jiffies;
import io.weir.dataplane.abi.StoredFlow;
import io.weir.dataplane.abi.Tunnel;
import io.weir.dataplane.maps.SourceTable;
import io.weir.flow.CloseFlags;
import io.weir.flow.FlowRecord;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.Optional;
import java.util.function.IntFunction;

/** Writes orders about flows of peers, and reads records in the form for peers. */
public final class FlowCommandCodec {

    /** Jiffies: the data path reckons with differences of 32-bit numbers, which are right only below 2^31. */
    private static final long LONGEST = 1L << 30;

    private final Jiffies jiffies;
    private final ProxyNames proxies;

    FlowCommandCodec(Jiffies jiffies, ProxyNames proxies) {
        this.jiffies = jiffies;
        this.proxies = proxies;
    }

    /** The ends of a flow, by which the data path finds it. */
    public static void writeEnds(byte[] order, Flow.Peer client, Flow.Peer vip, Flow.Peer target, int protocol) {
        writeAddress(order, FlowCommandAbi.FlowOrder.CLIENT, client.address());
        writeAddress(order, FlowCommandAbi.FlowOrder.VIP, vip.address());
        writeAddress(order, FlowCommandAbi.FlowOrder.TARGET, target.address());
        FlowCommandAbi.FlowOrder.CLIENT_PORT.set(order, client.port());
        FlowCommandAbi.FlowOrder.VIP_PORT.set(order, vip.port());
        FlowCommandAbi.FlowOrder.TARGET_PORT.set(order, target.port());
        FlowCommandAbi.FlowOrder.PROTOCOL.set(order, protocol);
        FlowCommandAbi.FlowOrder.FAMILY.set(
                order, Addresses.number(client.address().family()));
    }

    /** An order is zero at first, so an IPv4 address needs one word of the four. */
    private static void writeAddress(byte[] order, Field field, IpAddress address) {
        if (address.family() == IpAddress.Family.V4) {
            field.set(order, address.low());
        } else {
            System.arraycopy(address.bytes(), 0, order, field.offset(), field.size());
        }
    }

    void write(byte[] order, int work, int owner, FlowRecord flow, SourceTable sources) {
        Flow.Peer target = new Flow.Peer(flow.target().address(), flow.target().port());
        writeEnds(order, flow.client(), flow.vip(), target, flow.protocol().number());
        FlowCommandAbi.FlowOrder.AGE.set(order, ticks(flow.age()));
        FlowCommandAbi.FlowOrder.IDLE.set(order, ticks(flow.idle()));
        FlowCommandAbi.FlowOrder.OWNER.set(order, owner);
        FlowCommandAbi.FlowOrder.proxy(order, proxies.number(flow.proxy()));
        FlowCommandAbi.FlowOrder.WORK.set(order, work);
        FlowCommandAbi.FlowOrder.FLAGS.set(order, flow.closeFlags().bits());
        if (flow.splice().isPresent()) {
            Flow.Splice splice = flow.splice().get();
            FlowCommandAbi.FlowOrder.ACKNOWLEDGMENT.set(order, Integer.toUnsignedLong(splice.offset()));
            FlowCommandAbi.FlowOrder.SCALES.set(order, splice.scales());
        }
        if (flow.directReturn().isPresent()) {
            FlowCommandAbi.FlowOrder.MODE.set(order, FlowAbi.MODE_DSR);
            FlowCommandAbi.FlowOrder.TUNNEL.set(
                    order, Tunnel.of(flow.directReturn().get(), target.address()));
            FlowCommandAbi.FlowOrder.SOURCE.set(order, FlowAbi.SOURCE_VIP); // see dsr_begin()
        }
        if (flow.source().isPresent()) {
            Flow.Peer source = flow.source().get().peer();
            boolean isVip = source.address().equals(flow.vip().address());
            FlowCommandAbi.FlowOrder.MODE.set(order, FlowAbi.MODE_FULL_NAT);
            FlowCommandAbi.FlowOrder.SOURCE.set(order, isVip ? FlowAbi.SOURCE_VIP : sources.number(source.address()));
            FlowCommandAbi.FlowOrder.SOURCE_PORT.set(order, source.port());
        }
    }

    /** Whether this node has no such proxy. */
    boolean isStrange(FlowRecord flow) {
        return proxies.number(flow.proxy()) == ProxyNames.UNKNOWN;
    }

    private long ticks(Duration duration) {
        return duration.isZero() ? 0 : Math.min(jiffies.of(duration), LONGEST);
    }

    /**
     * The flow of a record.
     *
     * @param now jiffies
     * @param sources the source addresses by their numbers
     */
    FlowRecord flow(StoredFlow stored, long now, IntFunction<IpAddress> sources) {
        Flow.Peer target = stored.target();
        return new FlowRecord(
                Protocol.ofNumber(stored.protocol()),
                stored.client(),
                stored.vip(),
                new Endpoint(target.address(), Optional.empty(), target.port()),
                proxies.name(stored.proxy()),
                jiffies.since(stored.get(FlowAbi.Flow.CREATED), now),
                jiffies.since(stored.get(FlowAbi.Flow.SEEN), now),
                stored.splice(),
                stored.source(sources),
                Tunnel.directReturn(stored.getInt(FlowAbi.Flow.MODE), stored.tunnel()),
                CloseFlags.among(stored.getInt(FlowAbi.Flow.FLAGS)));
    }
}
