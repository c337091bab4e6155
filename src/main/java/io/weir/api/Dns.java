package io.weir.api;

import io.weir.model.Subscription;
import io.weir.probe.NameStatus;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;

/** DNS resolution of targets' host names. If a lookup fails, the previous addresses are kept. */
public interface Dns {

    /** All host names. */
    List<NameStatus> list();

    /** The host names of one proxy's targets. Refused with UNKNOWN_PROXY. */
    List<NameStatus> of(String proxy);

    /** The status of a host name; empty if no target has the name. */
    Optional<NameStatus> find(String host);

    /**
     * Resolves a name now. Refused with UNRESOLVED_NAME if no target has it.
     *
     * @return the result, within seconds; never completes exceptionally
     */
    CompletionStage<NameStatus> resolveNow(String host);

    /** Subscribes to completed lookups, including those that changed nothing. */
    Subscription<NameStatus> subscribe(int capacity);
}
