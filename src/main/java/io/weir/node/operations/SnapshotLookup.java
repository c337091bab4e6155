package io.weir.node.operations;

import io.weir.engine.Snapshot;
import io.weir.model.Endpoint;
import io.weir.stats.IndexLookup;
import java.util.Optional;
import java.util.function.Supplier;

/** Maps the data path's indexes to proxies and targets, using the engine's latest snapshot. */
public record SnapshotLookup(Supplier<Snapshot> snapshot) implements IndexLookup {

    @Override
    public Optional<String> proxy(int number) {
        return Optional.ofNullable(snapshot.get().proxyNames().get(number));
    }

    @Override
    public Optional<Endpoint> target(int index) {
        return Optional.ofNullable(snapshot.get().targets().get(index));
    }
}
