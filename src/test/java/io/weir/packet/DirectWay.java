// SPDX-License-Identifier: Apache-2.0
package io.weir.packet;

import io.weir.engine.image.ServiceOptions.Flag;
import io.weir.flow.FlowCopies;
import io.weir.flow.FlowRecord;
import io.weir.model.DirectReturn;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress.Family;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * A variant of direct server return. This record builds the frames that the data path is expected to send.
 *
 * @param crosses whether targets are in a different address family than their clients
 */
record DirectWay(DirectReturn way, boolean crosses) {

    static final int GUE_PORT = 6081;

    static final List<DirectWay> ALL = List.of(
            new DirectWay(DirectReturn.BY_MAC, false),
            new DirectWay(DirectReturn.tunnel(0), false),
            new DirectWay(DirectReturn.tunnel(0), true),
            new DirectWay(DirectReturn.tunnel(GUE_PORT), false),
            new DirectWay(DirectReturn.tunnel(GUE_PORT), true));

    Modes modes() {
        return (way.isTunnel() ? Modes.of(Flag.DSR, Flag.TUNNEL) : Modes.of(Flag.DSR)).withGuePort(way.guePort());
    }

    Family outer(Family inner) {
        return crosses ? Family.values()[1 - inner.ordinal()] : inner;
    }

    int overhead(Family inner) {
        return way.isTunnel() ? (outer(inner) == Family.V4 ? 20 : 40) + (way.guePort() == 0 ? 0 : 8) : 0;
    }

    Setup sending(Setup setup, Family clients, Role target) {
        return setup.withSlots(new Slice(Setup.GROUP, clients), List.of(Setup.index(target, outer(clients))));
    }

    /** Returns a copy of {@code flow} that is forwarded to {@code target} by this variant of direct server return. */
    FlowRecord of(FlowRecord flow, Role target) {
        Endpoint place =
                new Endpoint(target.address(outer(flow.vip().address().family())), Optional.empty(), target.port());
        return FlowCopies.withDirectReturn(
                new FlowRecord(
                        flow.protocol(), flow.client(), flow.vip(), place, flow.proxy(), flow.age(), flow.idle()),
                Optional.of(way));
    }

    /**
     * Builds the expected output frame. The IP identification, flow label and UDP source port are unpredictable, so
     * they are copied from the actual frame {@code sent}.
     */
    byte[] frame(Packet packet, Role target, Role source, byte[] sent) {
        byte[] plain = packet.routed(target.side(), target).frame();
        if (!way.isTunnel()) {
            return plain;
        }
        Family outer = outer(packet.family());
        boolean hasV4 = packet.family() == Family.V4;
        int length = plain.length + overhead(packet.family());
        int protocol = way.guePort() != 0 ? 17 : hasV4 ? 4 : 41;
        int trafficClass = hasV4 ? plain[15] & 0xff : ByteBuffer.wrap(plain).getShort(14) >> 4 & 0xff;
        ByteBuffer chosen = ByteBuffer.wrap(Arrays.copyOf(sent, length));
        ByteBuffer frame = ByteBuffer.allocate(length).put(plain, 0, 12);
        if (outer == Family.V4) {
            frame.putShort((short) 0x0800)
                    .putShort((short) (0x4500 | trafficClass))
                    .putShort((short) (length - 14));
            frame.putShort(chosen.getShort(18)).putShort((short) (hasV4 ? plain[20] << 8 & 0x4000 : 0x4000));
            frame.put((byte) 64).put((byte) protocol).putShort((short) 0);
        } else {
            frame.putShort((short) 0x86dd).putInt(6 << 28 | trafficClass << 20 | chosen.getInt(14) & 0xfffff);
            frame.putShort((short) (length - 54)).put((byte) protocol).put((byte) 64);
        }
        frame.put(source.address(outer).bytes()).put(target.address(outer).bytes());
        if (way.guePort() != 0) {
            frame.putShort((short) (chosen.getShort(frame.position()) | 0xc000)).putShort((short) way.guePort());
            frame.putShort((short) (plain.length - 14 + 8)).putShort((short) 0);
        }
        frame.put(plain, 14, plain.length - 14);
        if (outer == Family.V4) {
            frame.putShort(24, (short) new Checksum().add(frame.array(), 14, 34).value());
        }
        return frame.array();
    }

    @Override
    public String toString() {
        return way.encapsulation() + (crosses ? " of the other family" : "");
    }
}
