package io.weir.model;

import java.util.AbstractList;
import java.util.List;
import java.util.Map;
import java.util.RandomAccess;

/**
 * The SNI routes of a {@link Proxy}, with its options attached. A record has no state but its components, and one more component
 * would break the record patterns of programs. Only the lists among the released components can be a class of ours, so the options
 * are kept in one of them. As a list, it equals any other list of the same routes.
 */
final class RoutesWithOptions extends AbstractList<SniRoute> implements RandomAccess {

    private final List<SniRoute> routes;
    private final Map<ProxyOption<?>, Object> options;

    private RoutesWithOptions(List<SniRoute> routes, Map<ProxyOption<?>, Object> options) {
        this.routes = routes;
        this.options = options;
    }

    /** An immutable list of the routes with exactly these options, whichever the given list has. */
    static List<SniRoute> of(List<SniRoute> routes, Map<ProxyOption<?>, Object> options) {
        List<SniRoute> plain = routes instanceof RoutesWithOptions other ? other.routes : List.copyOf(routes);
        return options.isEmpty() ? plain : new RoutesWithOptions(plain, Map.copyOf(options));
    }

    /** The options that differ from their defaults. */
    static Map<ProxyOption<?>, Object> options(List<SniRoute> routes) {
        return routes instanceof RoutesWithOptions with ? with.options : Map.of();
    }

    @Override
    public SniRoute get(int index) {
        return routes.get(index);
    }

    @Override
    public int size() {
        return routes.size();
    }
}
