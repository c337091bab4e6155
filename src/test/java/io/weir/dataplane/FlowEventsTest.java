package io.weir.dataplane;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.attach.Detach;
import io.weir.dataplane.maps.StubPrograms;
import io.weir.dataplane.upgrade.AdoptedFlows;
import io.weir.dataplane.upgrade.OldFlow;
import io.weir.engine.image.Image;
import io.weir.engine.image.Write;
import io.weir.model.Endpoint;
import io.weir.model.Settings;
import io.weir.stats.EventSource;
import io.weir.stats.FlowEvent;
import io.weir.stats.RawEvent;
import io.weir.testing.KernelTest;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Tests an overflow of the event ring buffer. */
@KernelTest
class FlowEventsTest {

    /** Enough flows that their events overflow the 4 MB ring buffer. */
    private static final int FLOWS = 45_000;

    /** An age in jiffies that exceeds every timeout. */
    private static final long EXPIRED_AGE_JIFFIES = 100_000_000L;

    private static final Endpoint TARGET = Endpoint.of("10.0.0.1", 8080);

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path pinPath =
            Path.of("/sys/fs/bpf/weirtest-fe-" + ProcessHandle.current().pid());

    @AfterEach
    void cleanUp() {
        Detach.everythingUnder(pinPath);
    }

    @Test
    void an_event_that_does_not_fit_into_the_buffer_is_counted_as_lost() {
        Settings settings = Settings.DEFAULT.withPinPath(pinPath).withMaxConnections(FLOWS);
        try (KernelDataplane previous = KernelDataplane.open(settings, StubPrograms.files(), Set.of())) {
            previous.apply(new Write.PutParameters(new Image.Parameters(Settings.Timeouts.DEFAULT, true, false, 0)));
            previous.apply(new Write.PutTarget(1, TARGET));
        }
        addExpiredFlows();
        try (KernelDataplane dataplane = KernelDataplane.open(settings, StubPrograms.files(), Set.of())) {
            long deadlineNanos = System.nanoTime() + TIMEOUT.toNanos();
            while (dataplane.counters().expiry().expired() < FLOWS) {
                assertThat(System.nanoTime()).as("expiry ends all flows").isLessThan(deadlineNanos);
                LockSupport.parkNanos(1_000_000);
            }
            List<RawEvent> events = new ArrayList<>();
            try (EventSource source = dataplane.events()) {
                assertThat(source.read(events::add, FLOWS)).isBetween(1, FLOWS - 1);
                assertThat(dataplane.counters().eventsLost()).isEqualTo(FLOWS - events.size());
                assertThat(source.read(events::add, FLOWS)).isZero();
            }
            assertThat(events).allSatisfy(event -> {
                assertThat(event.target()).isEqualTo(1);
                assertThat(((RawEvent.End) event.change()).ending()).isEqualTo(FlowEvent.Ending.TIMEOUT);
            });
            assertThat(events).extracting(event -> event.client().port()).doesNotHaveDuplicates();
        }
    }

    /** Adds flows that have long timed out. */
    private void addExpiredFlows() {
        List<OldFlow> flows = new ArrayList<>();
        for (int port = 1; port <= FLOWS; port++) {
            flows.add(AdoptedFlows.flow("192.0.2.1", port, TARGET, 1, EXPIRED_AGE_JIFFIES));
        }
        AdoptedFlows.put(pinPath.resolve(Abi.HASH), flows);
    }
}
