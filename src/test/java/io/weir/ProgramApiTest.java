package io.weir;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.weir.api.Proxies;
import io.weir.engine.RefusedException;
import io.weir.testing.ProgramApi;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Programs that were compiled for an earlier version still run and compile. {@link ProgramApi} printed the lists from its classes. */
class ProgramApiTest {

    @ParameterizedTest
    @ValueSource(strings = {"0.1.0", "dce33878"})
    void the_api_of_each_release_is_unchanged(String release) throws IOException {
        assertThat(ProgramApi.lines())
                .containsAll(Files.readAllLines(Path.of("src/test/resources/io/weir/program-api-" + release + ".txt")));
    }

    @Test
    void programs_cannot_reach_the_engine_itself() {
        assertThat(ProgramApi.lines())
                .isNotEmpty()
                .noneMatch(line -> line.matches(".*io\\.weir\\.(engine\\.[a-z]+|operations|dataplane|libbpf)\\..*"));
    }

    @Test
    void subscribe_routes_is_unsupported_by_default_in_older_implementations() {
        Proxies earlier = (Proxies) Proxy.newProxyInstance(
                Proxies.class.getClassLoader(), new Class<?>[] {Proxies.class}, InvocationHandler::invokeDefault);

        assertThat(catchThrowableOfType(RefusedException.class, () -> earlier.subscribeRoutes(1))
                        .reason())
                .isEqualTo(RefusedException.Reason.UNSUPPORTED);
    }
}
