package io.weir.node.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.ProxyTarget;
import io.weir.probe.CheckError;
import io.weir.probe.CheckResult;
import io.weir.testing.MemoryDataplane;
import java.time.Duration;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EngineReporterTest {

    @ParameterizedTest
    @CsvSource({"with-breaker, 1", "without-breaker, 0"})
    void a_failed_check_reaches_the_engine_only_if_its_proxy_has_a_circuit_breaker(String proxy, int expectedEvents) {
        Desired desired = ConfigFile.read("""
                {:proxies [{:name "with-breaker" :listen {:interfaces ["eth0"] :port 80} :default-target "10.0.0.1:80"
                            :circuit-breaker {:enabled true}}
                           {:name "without-breaker" :listen {:interfaces ["eth0"] :port 81} :default-target "10.0.0.1:80"}]}
                """, "").desired();
        try (Engine engine =
                new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE)) {
            EngineReporter reporter = new EngineReporter(engine);
            reporter.updateProxiesWithBreaker(desired.proxies().stream(), desired.settings());

            reporter.onResult(
                    new ProxyTarget(proxy, Endpoint.of("10.0.0.1", 80)),
                    new CheckResult.Failed(CheckError.TIMEOUT, Duration.ZERO, "no answer"));

            assertThat(engine.runOnce(0)).isEqualTo(expectedEvents);
        }
    }
}
