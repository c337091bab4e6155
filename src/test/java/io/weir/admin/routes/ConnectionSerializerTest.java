// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.views.ApiJson;
import io.weir.admin.views.ViewJson;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.io.IOException;
import java.util.Optional;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ConnectionSerializerTest {

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void the_custom_and_default_serializers_write_the_same_json(boolean isFull) throws IOException {
        Optional<Boolean> full = Optional.of(isFull).filter(present -> present);
        ConnectionView row = new ConnectionView(
                Protocol.TCP,
                "client",
                "vip",
                full.map(_ -> "proxy"),
                full.map(_ -> "target"),
                full.map(_ -> "source"),
                Flow.State.CLOSING,
                1,
                2,
                isFull,
                full.map(_ -> "a\"b"),
                full.map(_ -> 3L),
                full.map(_ -> 4L),
                full.map(_ -> 5L),
                full.map(_ -> 1L << 40));
        ObjectMapper reflective = ViewJson.mapper(new JsonFactory())
                .disable(MapperFeature.USE_ANNOTATIONS)
                .build();

        assertThat(ApiJson.bytes(row)).asString().isEqualTo(reflective.writeValueAsString(row));
    }
}
