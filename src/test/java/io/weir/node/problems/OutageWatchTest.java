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

    private static final Outage LOST = new Outage(Kind.VIP_MISSING, "192.0.2.77", "192.0.2.77 is gone");

    private long now;
    private Supplier<List<Outage>> source = () -> List.of(LOST);
    private final OutageWatch watch = new OutageWatch(() -> now).add(Kind.VIP_MISSING, () -> source.get());

    private List<Ongoing> at(int second) {
        now = Duration.ofSeconds(second).toNanos();
        watch.poll();
        return watch.all();
    }

    @Test
    void an_outage_is_logged_once_when_it_begins_and_once_when_it_ends() {
        Logger logger = (Logger) LoggerFactory.getLogger(OutageWatch.class);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.setLevel(Level.INFO);
        logger.addAppender(log);
        try {
            assertThat(at(0)).isEmpty();
            assertThat(at(2)).isEmpty();
            assertThat(at(3)).containsExactly(new Ongoing(LOST, Duration.ofSeconds(3)));
            assertThat(at(4)).containsExactly(new Ongoing(LOST, Duration.ofSeconds(4)));
            source = List::of;
            assertThat(at(5)).isEmpty();
        } finally {
            logger.detachAppender(log);
            logger.setLevel(null);
        }
        assertThat(log.list)
                .map(ILoggingEvent::toString)
                .filteredOn(line -> line.contains(LOST.subject()))
                .containsExactly(
                        "[WARN] outage vip_missing: 192.0.2.77 is gone",
                        "[INFO] outage vip_missing 192.0.2.77 is over after 5 s");
    }

    @Test
    void a_value_shared_by_several_outage_detectors_is_read_only_once_per_poll() {
        AtomicInteger readings = new AtomicInteger();
        Supplier<Integer> shared = watch.oncePerPoll(readings::incrementAndGet);
        List<Integer> seen = new ArrayList<>();
        source = () -> {
            seen.add(shared.get());
            return List.of();
        };
        watch.add(Kind.FORWARDING_OFF, source);
        at(0);
        at(1);
        assertThat(seen).containsExactly(1, 1, 2, 2);
    }

    @Test
    void repeated_short_problems_do_not_add_up_to_an_outage() {
        at(0);
        source = List::of;
        at(2);
        source = () -> List.of(LOST);
        assertThat(at(3)).isEmpty();
        assertThat(at(5)).isEmpty();
    }

    @Test
    void an_exception_in_one_outage_detector_does_not_clear_or_hide_any_outage() {
        at(0);
        at(3);
        source = () -> {
            throw new IllegalStateException("too many open files");
        };
        watch.addSingle(Kind.RELOAD_FAILED, () -> Optional.of("a typo"));
        assertThat(at(4)).map(ongoing -> ongoing.outage().text()).containsExactly(LOST.text(), "a typo");
    }
}
