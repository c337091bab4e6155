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

/** Manages proxies. A proxy is a listening address together with its targets. */
public interface Proxies {

    /**
     * Adds a proxy. Throws RefusedException (DUPLICATE_NAME, LISTENER_CONFLICT, INVALID_GROUP, UNRESOLVED_NAME or
     * NO_ROOM).
     */
    void add(Proxy proxy);

    /** Removes a proxy. Its established connections continue. Throws RefusedException (UNKNOWN_PROXY). */
    void remove(String name);

    /** Replaces a proxy's default targets. Throws RefusedException (UNKNOWN_PROXY, INVALID_GROUP or NO_ROOM). */
    void replaceTargets(String name, Group group);

    /** All proxies, in the order of the configuration. */
    List<ProxyStatus> list();

    /** Returns a proxy, with each target's configured and effective weight and the reason for any difference. */
    Optional<ProxyStatus> find(String name);

    /** Subscribes to changes of effective weights. */
    Subscription<WeightsNotice> subscribe(int capacity);

    /**
     * Subscribes to changes of the source routes and SNI routes of all proxies. All changes of one operation, such as a
     * reload, arrive as one event. The default implementation throws RefusedException (UNSUPPORTED).
     */
    default Subscription<List<RouteChange>> subscribeRoutes(int capacity) {
        throw new RefusedException(
                RefusedException.Reason.UNSUPPORTED, getClass().getName() + " does not implement subscribeRoutes");
    }
}
