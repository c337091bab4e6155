package io.weir.api;

import io.weir.model.Subscription;
import io.weir.probe.NameStatus;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/**
 * DNS resolution of targets' host names. If a lookup fails, the previous addresses are kept.
 *
 * <p>This interface does not cover targets that are discovered from files or SRV records.
 */
public interface Dns {

    List<NameStatus> list();

    /** Returns the DNS status of a proxy's targets. An unknown proxy causes RefusedException (UNKNOWN_PROXY). */
    List<NameStatus> of(String proxy);

    /** The status of a host name; empty if no target has the name. */
    Optional<NameStatus> find(String host);

    /**
     * Resolves a host name now. Throws RefusedException (UNRESOLVED_NAME) if no target has this name.
     *
     * @return the result, within seconds; never completes exceptionally
     */
    CompletionStage<NameStatus> resolveNow(String host);

    /** Subscribes to completed lookups, including those that changed nothing. */
    Subscription<NameStatus> subscribe(int capacity);
}
