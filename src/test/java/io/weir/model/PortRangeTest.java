package io.weir.model;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.weir.testing.Seed;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;

class PortRangeTest {

    @Test
    void a_port_range_splits_into_at_most_thirty_aligned_power_of_two_blocks() {
        Seed.runCases(200, random -> {
            int first = random.nextInt(1, 65536);
            PortRange range = new PortRange(first, random.nextInt(first, 65536));
            List<PortRange> blocks = range.blocks();
            int next = range.first();
            for (PortRange block : blocks) {
                int length = block.last() - block.first() + 1;
                assertThat(block.first()).isEqualTo(next);
                assertThat(Integer.bitCount(length)).isEqualTo(1);
                assertThat(block.first() % length).isZero();
                next = block.last() + 1;
            }
            assertThat(next).isEqualTo(range.last() + 1);
            assertThat(blocks).hasSizeLessThanOrEqualTo(30);
        });
        assertThat(new PortRange(1, 65534).blocks()).hasSize(30);
    }

    @Test
    void a_listener_sorts_its_ports_and_refuses_overlaps() {
        Listen listen = listen(PortRange.parse("10000-10100"), PortRange.of(5060));
        assertThat(listen.portsText()).isEqualTo("5060,10000-10100");
        assertThat(listen.port()).isEqualTo(5060);
        assertThat(listen.hasPorts()).isTrue();
        assertThat(listen(PortRange.of(80)))
                .isEqualTo(new Listen(List.of("eth0"), 80, Optional.empty(), Set.of(Protocol.UDP)));
        assertThatThrownBy(() -> listen(PortRange.parse("80-90"), PortRange.of(85)))
                .hasMessage("85 and 80-90 have a port in common");
    }

    private static Listen listen(PortRange... ports) {
        return new Listen(List.of("eth0"), List.of(ports), Optional.empty(), Set.of(Protocol.UDP));
    }

    @Test
    void a_target_without_a_port_is_written_with_the_keyword_any() {
        for (String text : List.of("10.0.0.1:any", "[2001:db8::1]:any", "[fe80::1%eth0]:any", "10.0.0.1:80")) {
            assertThat(Endpoint.parseTarget(text)).hasToString(text);
        }
        Endpoint portless = Endpoint.withoutPort("10.0.0.1");
        assertThat(portless).isEqualTo(Endpoint.parseTarget("10.0.0.1:any")).returns(false, Endpoint::hasPort);
        assertThat(portless.orPort(5060)).isEqualTo(Endpoint.of("10.0.0.1", 5060));
        assertThat(Endpoint.of("10.0.0.1", 80).orPort(5060)).isEqualTo(Endpoint.of("10.0.0.1", 80));
        assertThatThrownBy(() -> Endpoint.parse("10.0.0.1:any"))
                .hasMessage("'10.0.0.1:any' is not a valid endpoint: write 10.0.0.1:80 or [2001:db8::1]:80");
        assertThatThrownBy(() -> Endpoint.parse("10.0.0.1:0")).hasMessage("a port is 1 to 65535, not 0");
    }
}
