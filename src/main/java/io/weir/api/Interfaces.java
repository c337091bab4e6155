package io.weir.api;

import io.weir.engine.Snapshot.HookStatus;
import java.util.List;

/** The interfaces that the data path is attached to. */
public interface Interfaces {

    /**
     * Attaches the data path, even to interfaces without a listener. Throws RefusedException (UNKNOWN_INTERFACE) if an
     * interface does not exist.
     */
    void attach(List<String> names);

    /**
     * Detaches the data path from interfaces, even those with a listener, until {@link #attach} is called. Throws
     * RefusedException (UNKNOWN_INTERFACE) if any of the names is unknown.
     */
    void detach(List<String> names);

    /** All interfaces that need the data path, each with its attach mode or the reason why it is not attached. */
    List<HookStatus> list();
}
