package io.weir.admin;

import io.weir.model.Desired;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import java.util.Map;
import java.util.function.Supplier;

/**
 * Converts configurations to and from plain trees, using the keys and rules of the configuration file. A tree consists
 * of maps with string keys, lists, strings, numbers, booleans and {@code Optional}s (an empty one means null). Any
 * other value is written as its text.
 *
 * <p>The methods that parse throw an {@link HttpError} that lists all errors.
 */
public interface ConfigCodec {

    /** Runs the work, and converts any configuration errors that it throws into an {@link HttpError}. */
    <T> T checked(Supplier<T> work);

    /** The JSON schemas of the configuration and its parts, by name. They refer to each other in OpenAPI style. */
    Map<String, Object> schemas();

    /** The whole configuration, without secrets. */
    Map<String, Object> tree(Desired desired);

    /** As {@link #tree}, but hides the arguments of {@code :commands}. For callers with the read-only key. */
    Map<String, Object> readOnlyTree(Desired desired);

    Map<String, Object> tree(Proxy proxy);

    Map<String, Object> tree(SourceRoute route);

    Map<String, Object> tree(SniRoute route);

    Proxy proxy(Object tree, Settings settings);

    /** Parses a source route for the given proxy. */
    SourceRoute sourceRoute(Object tree, Settings settings, Proxy proxy);

    SourceRoute.Source source(String text);

    /** Parses an SNI route for the given proxy. */
    SniRoute sniRoute(Object tree, Settings settings, Proxy proxy);

    /** Parses and normalizes the server name of an SNI route. */
    String sniHostname(String text);

    /** Parses a group of targets for the given proxy. */
    Group group(Object tree, Settings settings, Proxy proxy);

    /** Parses a health check. Keys that the tree omits take their values from {@code base}. */
    HealthCheck healthCheck(Object tree, HealthCheck base);
}
