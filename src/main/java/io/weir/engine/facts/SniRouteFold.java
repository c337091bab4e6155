package io.weir.engine.facts;

import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.Group;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/** A proxy after a command about its SNI routes. */
final class SniRouteFold {

    private SniRouteFold() {}

    static Proxy added(Proxy proxy, Event.AddSniRoute add) {
        return edited(proxy, routes -> routes.add(add.route()));
    }

    static Proxy replaced(Proxy proxy, Event.ReplaceSniRoute replace) {
        int position = position(proxy, replace.route().hostname());
        return edited(proxy, routes -> routes.set(position, replace.route()));
    }

    static Proxy regrouped(Proxy proxy, String hostname, UnaryOperator<Group> change) {
        int position = position(proxy, hostname);
        SniRoute route = proxy.sniRoutes().get(position);
        return edited(proxy, routes -> routes.set(position, route.withGroup(change.apply(route.group()))));
    }

    static Proxy removed(Proxy proxy, Event.RemoveSniRoute remove) {
        return edited(proxy, routes -> routes.remove(position(proxy, remove.hostname())));
    }

    private static Proxy edited(Proxy proxy, Consumer<List<SniRoute>> edit) {
        List<SniRoute> routes = new ArrayList<>(proxy.sniRoutes());
        edit.accept(routes);
        return proxy.withSniRoutes(routes);
    }

    private static int position(Proxy proxy, String hostname) {
        for (int i = 0; i < proxy.sniRoutes().size(); i++) {
            if (proxy.sniRoutes().get(i).hostname().equals(hostname)) {
                return i;
            }
        }
        throw new RefusedException(
                Reason.UNKNOWN_ROUTE, "proxy '" + proxy.name() + "' has no SNI route for " + hostname);
    }
}
