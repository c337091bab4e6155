package io.weir.cli;

import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;

/** Direct access to a node through its pinned BPF objects. Methods throw {@link CommandFailure}. */
public interface PinnedNode {

    /** Signals the node to reload its configuration file, waits for the result, and returns the changes. */
    List<Change> reload();

    List<Change> diff(Desired desired);

    /** Removes the data path, and lists the removed items. Needs {@code force} if this host holds VIPs. */
    List<String> detach(boolean force);

    PinnedStatusView status();

    /** Visits the connections of the flow table until the visitor returns false. */
    void connections(BiPredicate<Flow, Optional<TranslatedSource>> visitor);
}
