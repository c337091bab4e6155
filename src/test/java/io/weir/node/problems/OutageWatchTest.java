package io.weir.node.problems;

import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Level;
import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Outage.Ongoing;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;
import org.slf4j.LoggerFactory;

class OutageWatchTest {

    private static final Outage VIP_LOST = new Outage(Kind.VIP_MISSING, "192.0.2.77", "192.0.2.77 is gone");

    private long nowNanos;
    private Supplier<List<Outage>> detector = () -> List.of(VIP_LOST);
    private final OutageWatch watch = new OutageWatch(() -> nowNanos).add(Kind.VIP_MISSING, () -> detector.get());

    private List<Ongoing> pollAt(int second) {
        nowNanos = Duration.ofSeconds(second).toNanos();
        watch.poll();
        return watch.all();
    }

    @Test
    void an_outage_is_logged_once_when_it_begins_and_once_when_it_ends() {
        Logger logger = (Logger) LoggerFactory.getLogger(OutageWatch.class);
        List<Integer> outageCountsWhenLogged = new ArrayList<>();
        ListAppender<ILoggingEvent> log = new ListAppender<>() {
            @Override
            protected void append(ILoggingEvent event) {
                if (event.toString().contains(VIP_LOST.subject())) {
                    super.append(event);
                    outageCountsWhenLogged.add(watch.all().size());
                }
            }
        };
        log.start();
        logger.setLevel(Level.INFO);
        logger.addAppender(log);
        try {
            assertThat(pollAt(0)).isEmpty();
            assertThat(pollAt(2)).isEmpty();
            assertThat(pollAt(3)).containsExactly(new Ongoing(VIP_LOST, Duration.ofSeconds(3)));
            assertThat(pollAt(4)).containsExactly(new Ongoing(VIP_LOST, Duration.ofSeconds(4)));
            detector = List::of;
            assertThat(pollAt(5)).isEmpty();
        } finally {
            logger.detachAppender(log);
            logger.setLevel(null);
        }
        assertThat(log.list)
                .map(ILoggingEvent::toString)
                .containsExactly(
                        "[WARN] outage vip_missing: 192.0.2.77 is gone",
                        "[INFO] outage vip_missing 192.0.2.77 is over after 5 s");
        assertThat(outageCountsWhenLogged).containsExactly(1, 0);
    }

    @Test
    void a_value_shared_by_several_outage_detectors_is_read_only_once_per_poll() {
        AtomicInteger readCount = new AtomicInteger();
        Supplier<Integer> shared = watch.oncePerPoll(readCount::incrementAndGet);
        List<Integer> values = new ArrayList<>();
        detector = () -> {
            values.add(shared.get());
            return List.of();
        };
        watch.add(Kind.FORWARDING_OFF, detector);
        pollAt(0);
        pollAt(1);
        assertThat(values).containsExactly(1, 1, 2, 2);
    }

    @Test
    void repeated_short_problems_do_not_add_up_to_an_outage() {
        pollAt(0);
        detector = List::of;
        pollAt(2);
        detector = () -> List.of(VIP_LOST);
        assertThat(pollAt(3)).isEmpty();
        assertThat(pollAt(5)).isEmpty();
    }

    @Test
    void an_exception_in_one_outage_detector_does_not_clear_or_hide_any_outage() {
        pollAt(0);
        pollAt(3);
        detector = () -> {
            throw new IllegalStateException("too many open files");
        };
        watch.addSingle(Kind.RELOAD_FAILED, () -> Optional.of("a typo"));
        assertThat(pollAt(4)).map(ongoing -> ongoing.outage().text()).containsExactly(VIP_LOST.text(), "a typo");
    }
}
