// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.views;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.databind.MapperFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.admin.routes.TrafficRoutes.TargetTrafficView;
import io.weir.admin.routes.TrafficRoutes.VolumeView;
import io.weir.admin.views.PoolViews.PoolTargetView;
import io.weir.admin.views.TargetViews.CircuitView;
import io.weir.admin.views.TargetViews.TargetHealthView;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RowSerializerTest {

    private final Random random = new Random(1);

    @ParameterizedTest
    @ValueSource(
            classes = {
                TargetHealthView.class,
                PoolTargetView.class,
                CircuitView.class,
                TargetTrafficView.class,
                VolumeView.class
            })
    void the_row_serializer_and_the_default_serializer_produce_identical_json(Class<?> view) throws Exception {
        ObjectMapper defaultMapper = ViewJson.mapper(new JsonFactory())
                .disable(MapperFeature.USE_ANNOTATIONS)
                .build();
        for (int i = 0; i < 50; i++) {
            Object row = randomValue(view);
            assertThat(ApiJson.bytes(row)).asString().isEqualTo(defaultMapper.writeValueAsString(row));
        }
    }

    private Object randomValue(Type type) throws ReflectiveOperationException {
        if (type instanceof ParameterizedType generic) {
            Optional<Object> element = Optional.of(randomValue(generic.getActualTypeArguments()[0]))
                    .filter(_ -> random.nextBoolean());
            return generic.getRawType() == List.class ? element.stream().toList() : element;
        }
        Class<?> rawClass = (Class<?>) type;
        if (rawClass.isRecord()) {
            RecordComponent[] components = rawClass.getRecordComponents();
            Object[] values = new Object[components.length];
            for (int i = 0; i < values.length; i++) {
                values[i] = randomValue(components[i].getGenericType());
            }
            return rawClass.getConstructor(Arrays.stream(components)
                            .map(RecordComponent::getType)
                            .toArray(Class<?>[]::new))
                    .newInstance(values);
        }
        return switch (rawClass.getSimpleName()) {
            case "String" -> "a\"" + random.nextInt();
            case "boolean", "Boolean" -> random.nextBoolean();
            case "int", "Integer" -> random.nextInt();
            case "long", "Long" -> random.nextLong();
            case "double", "Double" -> random.nextDouble();
            default -> rawClass.getEnumConstants()[random.nextInt(rawClass.getEnumConstants().length)];
        };
    }
}
