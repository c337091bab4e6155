package io.weir.config;

import io.weir.config.keys.ControlKeys;
import io.weir.config.keys.GroupKind;
import io.weir.config.keys.HealthCheckKeys;
import io.weir.config.keys.ListenKeys;
import io.weir.config.keys.ProxyKeys;
import io.weir.config.keys.RouteKeys;
import io.weir.config.keys.SettingsKeys;
import io.weir.config.keys.TargetKeys;
import io.weir.config.schema.JsonSchema;
import io.weir.config.schema.Structure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** JSON schemas of a configuration and of its parts. */
public final class ConfigSchemas {

    private static final List<Structure<?>> PARTS = List.of(
            ProxyKeys.STRUCTURE,
            ListenKeys.STRUCTURE,
            TargetKeys.STRUCTURE,
            HealthCheckKeys.STRUCTURE,
            ControlKeys.CIRCUIT_BREAKER,
            RouteKeys.SOURCE_ROUTE,
            RouteKeys.SNI_ROUTE,
            ControlKeys.RATE_LIMITS,
            ControlKeys.RATE,
            SettingsKeys.STRUCTURE);

    private ConfigSchemas() {}

    /** Returns the JSON schemas by name. They refer to each other as components of an OpenAPI document. */
    public static Map<String, Object> all() {
        Map<String, Object> all = new LinkedHashMap<>();
        Map<String, Object> proxies = JsonSchema.type("array", "items", ProxyKeys.STRUCTURE.schema());
        Map<String, Object> keys = JsonSchema.inOrder("proxies", proxies, "settings", SettingsKeys.STRUCTURE.schema());
        all.put("Configuration", JsonSchema.object(keys, List.of("proxies")));
        PARTS.forEach(part -> all.put(part.name(), part.definition()));
        all.put("Targets", GroupKind.definition());
        return all;
    }
}
