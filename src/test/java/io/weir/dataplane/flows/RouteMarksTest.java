package io.weir.dataplane.flows;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.HelloAbi;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import org.junit.jupiter.api.Test;

class RouteMarksTest {

    @Test
    void the_hash_of_an_sni_host_name_is_stable_across_versions() {
        MemorySegment key = HelloAbi.SniKey.LAYOUT.allocate(Arena.ofAuto());
        key.setString(HelloAbi.SniKey.NAME.offset(), "*.example.com");

        assertThat(RouteMarks.hash(key)).isEqualTo(0x516f208bdc70b88bL);
    }
}
