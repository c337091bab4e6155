package io.weir.stats;

import io.weir.model.Endpoint;
import java.util.Optional;

/** Maps the data path's proxy IDs and target indices to the current proxies and targets. Thread-safe. */
public interface IndexLookup {

    Optional<String> proxy(int number);

    Optional<Endpoint> target(int index);
}
