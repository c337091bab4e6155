package io.weir.stats;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConnectionFilterTest {

    /** In every case, the client connects to port 10007 of the VIP. */
    @ParameterizedTest
    @CsvSource({
        "10.0.0.1:any, 10.0.0.1:any, true",
        "10.0.0.1:any, 10.0.0.1:10007, true",
        "10.0.0.1:any, 10.0.0.1:10008, false",
        "10.0.0.1:any, 10.0.0.2:any, false",
        "10.0.0.1:10007, 10.0.0.1:any, true",
        "10.0.0.1:10007, 10.0.0.1:10007, true",
    })
    void a_target_filter_matches_by_address_and_port_or_by_address_alone(
            String target, String filterTarget, boolean matches) {
        Flow.Peer vip = new Flow.Peer(IpAddress.parse("192.0.2.80"), 10007);
        Flow flow = new Flow(
                new Flow.Peer(IpAddress.parse("198.51.100.7"), 40000),
                vip,
                new Flow.Peer(IpAddress.parse("10.0.0.1"), 10007),
                Protocol.UDP,
                Flow.State.ESTABLISHED,
                Duration.ZERO,
                Duration.ZERO,
                Optional.empty());
        ConnectionFilter filter = new ConnectionFilter(
                Optional.empty(),
                Optional.of(Endpoint.parseTarget(filterTarget)),
                Optional.empty(),
                Optional.empty(),
                Optional.empty());
        assertThat(filter.matches(
                        new Connections.Entry(flow, Optional.of("rtp"), Optional.of(Endpoint.parseTarget(target)))))
                .isEqualTo(matches);
    }
}
