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
     * Detaches the data path from interfaces until {@link #attach} is called, even if they have a listener. Throws
     * RefusedException (UNKNOWN_INTERFACE) if Weir knows no interface with one of these names.
     */
    void detach(List<String> names);

    /** All interfaces that need the data path, each with its attach mode or the reason why it is not attached. */
    List<HookStatus> list();
}
