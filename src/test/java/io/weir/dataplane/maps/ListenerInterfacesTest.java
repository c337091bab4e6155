// SPDX-License-Identifier: Apache-2.0
package io.weir.dataplane.maps;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.engine.image.Image;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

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

    private static Image.ServiceKey listener(int interfaceIndex, int port) {
        return new Image.ServiceKey(Optional.empty(), interfaceIndex, port, 0, Protocol.TCP);
    }
}
