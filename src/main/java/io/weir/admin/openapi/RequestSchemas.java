// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.openapi;

import static io.weir.config.schema.JsonSchema.object;
import static io.weir.config.schema.JsonSchema.type;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.ClusterRoutes;
import io.weir.admin.routes.RevisionRoutes;
import io.weir.admin.views.ApiJson;
import io.weir.config.keys.HealthCheckKeys;
import io.weir.config.schema.SettingLimits;
import io.weir.model.ControlPlane;
import io.weir.model.HealthCheck;
import io.weir.model.PortRange;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The JSON schemas of request bodies that are not a part of the configuration. */
final class RequestSchemas {

    private static final String TARGET = "10.0.0.1:8080 or [2001:db8::1]:8080";

    private RequestSchemas() {}

    static Map<String, Object> byName() {
        return Map.of(
                "DrainRequest", drain(), "CheckRequest", check(), "RevisionRequest", revision(), "FactRequest", fact());
    }

    private static Map<String, Object> drain() {
        Map<String, Object> keys = new LinkedHashMap<>();
        keys.put("target", text(TARGET));
        keys.put("proxy", text("Default: every proxy that has the target"));
        keys.put("timeout-ms", drainTimeout("Default: the configured drain timeout"));
        return object(keys, List.of("target"));
    }

    private static Map<String, Object> check() {
        HealthCheck defaults = HealthCheck.DEFAULT;
        Map<String, Object> keys = new LinkedHashMap<>();
        keys.put("target", text(TARGET));
        keys.put("proxy", text("Use the target's check in this proxy as the base. Default: the built-in defaults"));
        var types = EnumSet.complementOf(EnumSet.of(HealthCheck.Type.NONE, HealthCheck.Type.COMMAND));
        keys.put("type", type("string", "enum", types, "default", defaults.type()));
        keys.put("path", type("string", "pattern", "^/", "default", defaults.path()));
        keys.put("host", text("Host header, sent as it is written; without a port, also the TLS name"));
        keys.put("port", integer(1, PortRange.MAX_PORT, "Default: the target's port"));
        keys.put("verify-tls", type("boolean", "default", defaults.verifyTls()));
        String proxyHeader = "Whether to send a PROXY header. Default: the proxy's setting";
        keys.put("proxy-protocol", type("boolean", "description", proxyHeader));
        long timeoutMs = defaults.timeout().toMillis();
        keys.put("timeout-ms", healthCheckSchema("timeout-ms").put("default", timeoutMs));
        JsonNode code = healthCheckSchema("expected-codes").requiredAt("/items/oneOf/0");
        keys.put("expected-codes", type("array", "items", code, "minItems", 1, "default", defaults.expectedCodes()));
        for (String name : List.of("interval-ms", "healthy-threshold", "unhealthy-threshold")) {
            keys.put(name, healthCheckSchema(name).put("description", "Not needed for a one-off check"));
        }
        return object(keys, List.of("target"));
    }

    private static Map<String, Object> revision() {
        Map<String, Object> keys = new LinkedHashMap<>();
        keys.put("text", text("A configuration in EDN; it may repeat the node's own settings, but not change them"));
        keys.put("name", text("The name used in errors and in the history"));
        keys.put("parent", text("Number or id of the base revision; the request is refused unless that is the newest"));
        String rollback = "Roll the revision back after this time unless it is confirmed";
        keys.put("confirm-sec", integer(1, RevisionRoutes.MAX_CONFIRM_SEC, rollback));
        return object(keys, List.of("text"));
    }

    private static Map<String, Object> fact() {
        Map<String, Object> keys = new LinkedHashMap<>();
        keys.put("proxy", text("Name of the proxy"));
        keys.put("target", text(TARGET));
        keys.put("fact", type("string", "enum", ClusterRoutes.FACTS));
        keys.put("why", text("Human-readable reason, for unhealthy and circuit-open"));
        keys.put("timeout-ms", drainTimeout("For drained. Default: the configured drain timeout"));
        return object(keys, List.of("proxy", "target", "fact"));
    }

    private static ObjectNode healthCheckSchema(String name) {
        return (ObjectNode) ApiJson.node(HealthCheckKeys.STRUCTURE.definition()).requiredAt("/properties/" + name);
    }

    private static Map<String, Object> drainTimeout(String description) {
        return integer(SettingLimits.MIN_DRAIN_TIMEOUT_MS, ControlPlane.Drains.MAX_TIMEOUT_MS, description);
    }

    private static Map<String, Object> integer(long min, long max, String description) {
        return type("integer", "minimum", min, "maximum", max, "description", description);
    }

    private static Map<String, Object> text(String description) {
        return type("string", "description", description);
    }
}
