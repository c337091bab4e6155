// SPDX-License-Identifier: Apache-2.0
package io.weir.stats.diagnosis;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.IpAddress;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;

class FrameTest {

    @Test
    void ports_are_shown_only_for_the_first_ipv6_fragment() {
        assertThat(fragmentAt(0)).isEqualTo("[2001:db8::9]:4000 > [2001:db8::80]:53 udp 16 B");
        assertThat(fragmentAt(1448)).isEqualTo("2001:db8::9 > 2001:db8::80 fragment");
    }

    /**
     * Builds an IPv6 fragment with 24 bytes of a UDP datagram, and returns the text that {@link Frame} prints for it.
     * The fragment has the "more fragments" flag set.
     */
    private static String fragmentAt(int offset) {
        ByteBuffer frame = ByteBuffer.allocate(14 + 40 + 8 + 24).position(12);
        frame.putChar((char) 0x86dd);
        frame.putInt(6 << 28).putChar((char) (8 + 24)).put((byte) 44).put((byte) 64);
        frame.put(IpAddress.parse("2001:db8::9").bytes())
                .put(IpAddress.parse("2001:db8::80").bytes());
        frame.put((byte) 17).put((byte) 0).putChar((char) (offset | 1)).putInt(7);
        frame.putChar((char) 4000).putChar((char) 53);
        return new Frame(frame.array(), frame.capacity()).text();
    }
}
