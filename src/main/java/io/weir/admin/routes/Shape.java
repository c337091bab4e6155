package io.weir.admin.routes;

import java.lang.reflect.Type;

/** The type of a request body, response body or parameter, as described in the OpenAPI document. */
public sealed interface Shape {

    /** A Java type, as Jackson serializes it. */
    record OfType(Type type) implements Shape {}

    /** A reference to a JSON schema by name. */
    record Config(String name) implements Shape {}

    record ListOf(Shape item) implements Shape {}

    record MapOf(Shape value) implements Shape {}

    record Events(Shape data) implements Shape {}

    static Shape of(Type type) {
        return new OfType(type);
    }

    static Shape listOf(Type type) {
        return new ListOf(of(type));
    }
}
