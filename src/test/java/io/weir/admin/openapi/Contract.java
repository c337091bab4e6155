package io.weir.admin.openapi;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SpecificationVersion;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;

/** Validates requests and responses against an OpenAPI document. */
final class Contract {

    private static final SchemaRegistry REGISTRY =
            SchemaRegistry.withDefaultDialect(SpecificationVersion.DRAFT_2020_12);

    private final JsonNode document;
    private final Map<JsonNode, Schema> compiledSchemas = new HashMap<>();

    Contract(JsonNode document) {
        this.document = document;
    }

    /** Looks up an OpenAPI operation by its HTTP method and path template. */
    JsonNode operation(String method, String template) {
        return document.path("paths").path(template).path(method.toLowerCase(Locale.ROOT));
    }

    static JsonNode requestSchema(JsonNode operation) {
        return operation.at("/requestBody/content/application~1json/schema");
    }

    /** Returns an operation's response schema for an HTTP status. An unlisted status gets the common error schema. */
    JsonNode responseSchema(JsonNode operation, int status) {
        JsonNode response = operation.path("responses").path(String.valueOf(status));
        return (response.isMissingNode() ? document.at("/components/responses/Error") : response)
                .at("/content/application~1json/schema");
    }

    void assertMatchesSchema(JsonNode schema, JsonNode value, String description) {
        Schema compiledSchema = compiledSchemas.computeIfAbsent(schema, this::compile);
        assertThat(compiledSchema.validate(value))
                .as(() -> description + " " + value)
                .isEmpty();
    }

    private Schema compile(JsonNode schema) {
        assertThat(schema.isObject()).as("a schema: " + schema).isTrue();
        ObjectNode withComponents = schema.deepCopy();
        withComponents.set("components", document.path("components"));
        return REGISTRY.getSchema(withComponents);
    }
}
