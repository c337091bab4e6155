package io.weir.api;

import io.weir.engine.Notice.WeightsNotice;
import io.weir.engine.RefusedException;
import io.weir.engine.RouteChange;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.Subscription;
import java.util.List;
import java.util.Optional;

/** The listening services. */
public interface Proxies {

    /** Adds a proxy. Refused with DUPLICATE_NAME, LISTENER_CONFLICT, INVALID_GROUP, UNRESOLVED_NAME or NO_ROOM. */
    void add(Proxy proxy);

    /** Removes a proxy. Its established connections continue. Refused with UNKNOWN_PROXY. */
    void remove(String name);

    /** Replaces the targets and weights of the default group. Refused with UNKNOWN_PROXY, INVALID_GROUP or NO_ROOM. */
    void replaceTargets(String name, Group group);

    /** All proxies, in the order of the configuration. */
    List<ProxyStatus> list();

    /** Returns a proxy with each target's configured weight, effective weight, and the reason for the latter. */
    Optional<ProxyStatus> find(String name);

    /** Subscribes to changes of effective weights. */
    Subscription<WeightsNotice> subscribe(int capacity);

    /**
     * Subscribes to changes of the source routes and SNI routes of all proxies. The changes of one operation, such as a
     * reload, arrive as one list, which counts as one event. The default implementation refuses with UNSUPPORTED.
     */
    default Subscription<List<RouteChange>> subscribeRoutes(int capacity) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement subscribeRoutes");
    }
}
