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
    void the_custom_and_default_serializers_write_the_same_json(boolean hasOptionalFields) throws IOException {
        Optional<Boolean> optional = Optional.of(hasOptionalFields).filter(present -> present);
        ConnectionView row = new ConnectionView(
                Protocol.TCP,
                "client",
                "vip",
                optional.map(_ -> "proxy"),
                optional.map(_ -> "target"),
                optional.map(_ -> "source"),
                Flow.State.CLOSING,
                1,
                2,
                hasOptionalFields,
                optional.map(_ -> "a\"b"),
                optional.map(_ -> 3L),
                optional.map(_ -> 4L),
                optional.map(_ -> 5L),
                optional.map(_ -> 1L << 40));
        ObjectMapper defaultMapper = ViewJson.mapper(new JsonFactory())
                .disable(MapperFeature.USE_ANNOTATIONS)
                .build();

        assertThat(ApiJson.bytes(row)).asString().isEqualTo(defaultMapper.writeValueAsString(row));
    }
}
