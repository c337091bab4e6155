package io.weir.admin.openapi;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.HttpError.ErrorView;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.routes.Route.Parameter;
import io.weir.admin.routes.Shape;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates the OpenAPI 3.1 document that describes the routes of the admin API. */
public final class OpenApi {

    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    private OpenApi() {}

    public static ObjectNode of(List<Route> routes, String version) {
        Schemas schemas = new Schemas();
        ObjectNode document = NODES.objectNode();
        document.put("openapi", "3.1.0");
        String description =
                "Every response with status 400 or higher has the schema Error. Keys are named as in the configuration file.";
        ObjectNode info = document.putObject("info");
        info.put("title", "Weir admin API").put("version", version).put("description", description);
        info.putObject("license").put("name", "Apache-2.0").put("identifier", "Apache-2.0");
        document.putArray("servers").addObject().put("url", "/");
        ObjectNode paths = document.putObject("paths");
        routes.forEach(route -> paths.withObjectProperty(route.path())
                .set(route.method().name().toLowerCase(Locale.ROOT), operation(route, schemas)));
        JsonNode error = schemas.json(Shape.of(ErrorView.class));
        ObjectNode components = document.putObject("components");
        components.set("schemas", schemas.components());
        components.putObject("responses").set("Error", response("The request failed", error, "application/json"));
        ObjectNode keys = components.putObject("securitySchemes");
        keys.putObject("key").put("type", "apiKey").put("in", "header").put("name", "X-API-Key");
        keys.putObject("bearer").put("type", "http").put("scheme", "bearer");
        ArrayNode tags = document.putArray("tags");
        routes.stream()
                .map(OpenApi::tag)
                .distinct()
                .forEach(tag -> tags.addObject().put("name", tag));
        return document;
    }

    private static String tag(Route route) {
        return route.path().startsWith(Route.API) ? route.path().split("/")[3].replace(".json", "") : "probes";
    }

    private static ObjectNode operation(Route route, Schemas schemas) {
        ObjectNode operation = NODES.objectNode();
        operation.put("operationId", operationId(route)).put("summary", route.summary());
        operation.putArray("tags").add(tag(route));
        for (Parameter parameter : route.parameters()) {
            ObjectNode json = operation.withArrayProperty("parameters").addObject();
            json.put("name", parameter.name())
                    .put("in", parameter.inPath() ? "path" : "query")
                    .put("required", parameter.inPath())
                    .put("description", parameter.description())
                    .set("schema", schemas.json(Shape.of(parameter.type())));
        }
        route.request().ifPresent(shape -> {
            ObjectNode body = operation.putObject("requestBody").put("required", true);
            body.putObject("content").putObject("application/json").set("schema", schemas.json(shape));
        });
        ObjectNode responses = operation.putObject("responses");
        String type = route.response() instanceof Shape.Events ? "text/event-stream" : "application/json";
        responses.set(String.valueOf(route.status()), response("Success", schemas.json(route.response()), type));
        responses.putObject("default").put("$ref", "#/components/responses/Error");
        ArrayNode security = operation.putArray("security");
        if (route.access() != Access.ANYONE) {
            security.addObject().putArray("key");
            security.addObject().putArray("bearer");
            operation.put("x-needs-full-key", route.access() == Access.WRITE);
        }
        return operation;
    }

    private static ObjectNode response(String description, JsonNode schema, String type) {
        ObjectNode response = NODES.objectNode().put("description", description);
        response.putObject("content").putObject(type).set("schema", schema);
        return response;
    }

    /** {@code DELETE /api/v1/proxies/{name}} becomes {@code deleteProxiesName}. */
    private static String operationId(Route route) {
        String path = route.path().startsWith(Route.API)
                ? route.path().substring(Route.API.length())
                : "probe" + route.path();
        return route.method().name().toLowerCase(Locale.ROOT)
                + Stream.of(path.split("[^A-Za-z0-9]+"))
                        .filter(word -> !word.isEmpty())
                        .map(word -> Character.toUpperCase(word.charAt(0)) + word.substring(1))
                        .collect(Collectors.joining());
    }
}
