// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.InstanceOfAssertFactories.STRING;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.weir.engine.image.Image;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class ListenerInterfacesTest {

    private final List<List<Integer>> published = new ArrayList<>();
    private final ListenerInterfaces interfaces = new ListenerInterfaces(published::add);

    @Test
    void an_interface_stays_listed_until_its_last_listener_is_removed() {
        interfaces.initialize(List.of(listener(7, 80), listener(3, 80), listener(3, 443)));
        interfaces.add(listener(3, 443));
        interfaces.remove(listener(3, 443));
        assertThat(published.getLast()).containsExactly(3, 7);

        interfaces.remove(listener(3, 80));
        assertThat(published.getLast()).containsExactly(7);
    }

    @Test
    void a_listener_with_an_address_adds_no_interface() {
        interfaces.initialize(
                List.of(new Image.ServiceKey(Optional.of(IpAddress.parse("192.0.2.80")), 0, 80, 0, Protocol.TCP)));

        assertThat(published).containsExactly(List.of());
    }

    @Test
    void a_node_that_replicates_warns_once_each_time_it_exceeds_16_interfaces() {
        Logger logger = (Logger) LoggerFactory.getLogger(ListenerInterfaces.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        try {
            interfaces.initialize(IntStream.rangeClosed(1, 17)
                    .mapToObj(index -> listener(index, 80))
                    .toList());
            assertThat(log.list).as("without replication").isEmpty();

            interfaces.setReplicates(true);
            interfaces.add(listener(18, 80));
            interfaces.remove(listener(18, 80));
            interfaces.remove(listener(17, 80));
            assertThat(log.list)
                    .map(ILoggingEvent::getFormattedMessage)
                    .singleElement(STRING)
                    .startsWith("more than 16 interfaces have a listener without a fixed :address");

            interfaces.add(listener(17, 80));
            assertThat(log.list).hasSize(2);
        } finally {
            logger.detachAppender(log);
        }
    }

    private static Image.ServiceKey listener(int interfaceIndex, int port) {
        return new Image.ServiceKey(Optional.empty(), interfaceIndex, port, 0, Protocol.TCP);
    }
}
