package io.weir.config;

import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.RouteKeys;
import io.weir.config.keys.SettingsKeys;
import io.weir.model.Desired;
import io.weir.model.MappedList;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.LinkedHashMap;
import java.util.Map;

/**
 * Converts a configuration to a tree of plain Java maps, with the same keys as in the file. The values are maps, lists,
 * strings, numbers, booleans and {@link io.weir.config.schema.Keyword}s. If a key accepts nil as a value, its value is
 * an {@code Optional}. List items are computed on access, so a tree takes little memory.
 */
public final class ConfigTree {

    private ConfigTree() {}

    public static Map<String, Object> of(Desired desired) {
        Map<String, Object> tree = new LinkedHashMap<>();
        tree.put("proxies", MappedList.of(desired.proxies(), ConfigTree::of));
        tree.put("settings", SettingsKeys.STRUCTURE.write(desired.settings()));
        return tree;
    }

    public static Map<String, Object> of(Proxy proxy) {
        return ProxyKeys.STRUCTURE.write(proxy);
    }

    public static Map<String, Object> of(SourceRoute route) {
        return RouteKeys.SOURCE_ROUTE.write(route);
    }

    public static Map<String, Object> of(SniRoute route) {
        return RouteKeys.SNI_ROUTE.write(route);
    }
}
