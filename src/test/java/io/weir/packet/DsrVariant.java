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
 * @param isCrossFamily whether targets are in a different address family than their clients
 */
record DsrVariant(DirectReturn directReturn, boolean isCrossFamily) {

    static final int GUE_PORT = 6081;

    static final List<DsrVariant> ALL = List.of(
            new DsrVariant(DirectReturn.BY_MAC, false),
            new DsrVariant(DirectReturn.tunnel(0), false),
            new DsrVariant(DirectReturn.tunnel(0), true),
            new DsrVariant(DirectReturn.tunnel(GUE_PORT), false),
            new DsrVariant(DirectReturn.tunnel(GUE_PORT), true));

    Modes modes() {
        return (directReturn.isTunnel() ? Modes.of(Flag.DSR, Flag.TUNNEL) : Modes.of(Flag.DSR))
                .withGuePort(directReturn.guePort());
    }

    Family outerFamily(Family inner) {
        return isCrossFamily ? Family.values()[1 - inner.ordinal()] : inner;
    }

    int overheadBytes(Family inner) {
        return directReturn.isTunnel()
                ? (outerFamily(inner) == Family.V4 ? 20 : 40) + (directReturn.guePort() == 0 ? 0 : 8)
                : 0;
    }

    Setup withTarget(Setup setup, Family clientFamily, Role target) {
        return setup.withSlots(
                new Slice(Setup.GROUP, clientFamily), List.of(Setup.index(target, outerFamily(clientFamily))));
    }

    /** Returns a copy of {@code flow} that is forwarded to {@code target} by this variant of direct server return. */
    FlowRecord applyTo(FlowRecord flow, Role target) {
        Endpoint endpoint = new Endpoint(
                target.address(outerFamily(flow.vip().address().family())), Optional.empty(), target.port());
        return FlowCopies.withDirectReturn(
                new FlowRecord(
                        flow.protocol(), flow.client(), flow.vip(), endpoint, flow.proxy(), flow.age(), flow.idle()),
                Optional.of(directReturn));
    }

    /**
     * Builds the expected output frame. The IP identification, flow label and UDP source port are unpredictable, so
     * they are copied from the actual frame {@code sent}.
     */
    byte[] expectedFrame(Packet packet, Role target, Role source, byte[] sent) {
        byte[] plain = packet.routed(target.side(), target).frame();
        if (!directReturn.isTunnel()) {
            return plain;
        }
        Family outer = outerFamily(packet.family());
        boolean isInnerV4 = packet.family() == Family.V4;
        int length = plain.length + overheadBytes(packet.family());
        int protocol = directReturn.guePort() != 0 ? 17 : isInnerV4 ? 4 : 41;
        int trafficClass = isInnerV4 ? plain[15] & 0xff : ByteBuffer.wrap(plain).getShort(14) >> 4 & 0xff;
        ByteBuffer actual = ByteBuffer.wrap(Arrays.copyOf(sent, length));
        ByteBuffer frame = ByteBuffer.allocate(length).put(plain, 0, 12);
        if (outer == Family.V4) {
            frame.putShort((short) 0x0800)
                    .putShort((short) (0x4500 | trafficClass))
                    .putShort((short) (length - 14));
            frame.putShort(actual.getShort(18)).putShort((short) (isInnerV4 ? plain[20] << 8 & 0x4000 : 0x4000));
            frame.put((byte) 64).put((byte) protocol).putShort((short) 0);
        } else {
            frame.putShort((short) 0x86dd).putInt(6 << 28 | trafficClass << 20 | actual.getInt(14) & 0xfffff);
            frame.putShort((short) (length - 54)).put((byte) protocol).put((byte) 64);
        }
        frame.put(source.address(outer).bytes()).put(target.address(outer).bytes());
        if (directReturn.guePort() != 0) {
            frame.putShort((short) (actual.getShort(frame.position()) | 0xc000))
                    .putShort((short) directReturn.guePort());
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
        return directReturn.encapsulation() + (isCrossFamily ? " of the other family" : "");
    }
}
