package io.weir.flow;

import java.time.Duration;
import java.util.Optional;
import java.util.function.Consumer;

/** A data path without flows, for tests to extend. */
public class NoFlows implements OwnFlows {

    @Override
    public Scan scan() {
        return new Scan() {
            @Override
            public boolean next(Consumer<FlowRecord> consumer) {
                return false;
            }

            @Override
            public void close() {}
        };
    }

    @Override
    public Optional<FlowRecord> find(FlowRecord flow) {
        return Optional.empty();
    }

    @Override
    public void probeIdle(Duration minAge) {}

    @Override
    public long count() {
        return 0;
    }

    @Override
    public long lostEvents() {
        return 0;
    }

    @Override
    public long tableId() {
        return 1;
    }
}
