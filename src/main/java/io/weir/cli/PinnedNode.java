package io.weir.cli;

import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Flow;
import io.weir.model.TranslatedSource;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;

/**
 * Direct access to the node whose BPF objects are pinned under one bpffs directory. Every method throws {@link
 * CommandFailure} if it fails.
 */
public interface PinnedNode {

    /** Signals the node to reload its configuration file, waits for the result, and returns the changes. */
    List<Change> reload();

    List<Change> difference(Desired wanted);

    /**
     * Removes the data path.
     *
     * @param force whether to remove it even if this host holds VIPs by VRRP or BGP
     * @return one line for each removed item
     */
    List<String> detach(boolean force);

    StatusView status();

    /** Visits the connections of the flow table until the visitor returns false. */
    void connections(BiPredicate<Flow, Optional<TranslatedSource>> visitor);
}
