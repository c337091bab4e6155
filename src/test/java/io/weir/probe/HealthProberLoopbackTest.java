package io.weir.probe;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.ProxyTarget;
import io.weir.policy.HealthTrack;
import io.weir.policy.HealthTrack.Status;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

/** Tests the health prober with its real thread and clock, against servers on the loopback interface. */
class HealthProberLoopbackTest {

    private final BlockingQueue<Status> reported = new LinkedBlockingQueue<>();

    private final HealthProber.Sink sink = new HealthProber.Sink() {
        @Override
        public void onResult(ProxyTarget target, CheckResult result) {}

        @Override
        public void onChange(ProxyTarget target, HealthTrack track) {
            reported.add(track.status());
        }
    };

    @Test
    void a_server_is_reported_unhealthy_when_it_hangs_and_healthy_when_it_recovers() throws Exception {
        AtomicBoolean hangs = new AtomicBoolean();
        try (FakeServer server = FakeServer.of((connection, self) -> (hangs.get()
                                ? FakeServer.SILENT
                                : FakeServer.responding(FakeServer.status(200)))
                        .handle(connection, self));
                HealthChecks checks = new HealthChecks();
                HealthProber prober = new HealthProber(sink, checks).start()) {
            ProxyTarget target = new ProxyTarget("web", server.endpoint());
            prober.setTargets(Map.of(target, new Probe(server.endpoint(), check())), Set.of(), _ -> Status.UNKNOWN);
            assertThat(reported.poll(30, TimeUnit.SECONDS)).isEqualTo(Status.HEALTHY);
            hangs.set(true);
            assertThat(reported.poll(30, TimeUnit.SECONDS)).isEqualTo(Status.UNHEALTHY);
            assertThat(prober.standings().get(target).last().orElseThrow().message())
                    .startsWith("connected, but no complete response within");
            hangs.set(false);
            assertThat(reported.poll(30, TimeUnit.SECONDS)).isEqualTo(Status.HEALTHY);
        }
    }

    private static HealthCheck check() {
        return new HealthCheck(
                Type.HTTP,
                "/",
                Duration.ofMillis(250),
                Duration.ofMillis(250),
                2,
                3,
                List.of(200),
                Optional.empty(),
                Optional.empty(),
                false);
    }
}
