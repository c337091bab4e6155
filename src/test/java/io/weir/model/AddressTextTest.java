package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Seed;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class AddressTextTest {

    @Test
    void random_addresses_round_trip_through_text_and_bytes() {
        Seed.runCases(2000, random -> assertRoundTrip(randomGroups(random), randomGroups(random)));
    }

    /** Four 16-bit groups, many of them zero, to exercise the "::" notation. */
    private static long randomGroups(Random random) {
        long groups = 0;
        for (int i = 0; i < 4; i++) {
            int group = switch (random.nextInt(4)) {
                case 0, 1 -> 0;
                case 2 -> random.nextInt(0x10000);
                default -> 0xffff >>> random.nextInt(16);
            };
            groups = groups << 16 | group;
        }
        return groups;
    }

    private static void assertRoundTrip(long high, long low) {
        IpAddress v4 = new IpAddress(IpAddress.Family.V4, 0, low & 0xffffffffL);
        IpAddress v6 = new IpAddress(IpAddress.Family.V6, high, low);
        assertThat(IpAddress.parse(v4.toString())).isEqualTo(v4);
        assertThat(IpAddress.ofBytes(v4.bytes())).isEqualTo(v4);
        assertThat(IpAddress.ofBytes(v6.bytes())).isEqualTo(v6);
        if (high != 0) {
            assertThat(IpAddress.parse(v6.toString())).isEqualTo(v6);
        }
    }

    @Test
    void ipv4_addresses_and_ports_are_formatted_in_decimal() {
        for (int port = 0; port <= 65_535; port++) {
            String text = port / 256 + ".0.255." + port % 256;
            IpAddress address = IpAddress.parse(text);
            assertThat(address).hasToString(text);
            assertThat(new Flow.Peer(address, port)).hasToString(text + ":" + port);
        }
    }
}
