package io.weir.api;

import io.weir.engine.Snapshot.HookStatus;
import java.util.List;

/** The interfaces that the data path is attached to. */
public interface Interfaces {

    /** Attaches to interfaces, even if no listener names them. Refused with UNKNOWN_INTERFACE. */
    void attach(List<String> names);

    /** Detaches from interfaces until they are attached again, even if a listener names them. Refused with UNKNOWN_INTERFACE. */
    void detach(List<String> names);

    /** All interfaces that need the data path, each with its attach mode or the reason why it is not attached. */
    List<HookStatus> list();
}
