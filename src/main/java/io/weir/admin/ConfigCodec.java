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
 * Port: converts configurations to and from plain trees with the keys and rules of the configuration file. A tree has maps with
 * string keys, lists, strings, numbers, booleans, and {@code Optional}s, of which an empty one is null. Any other value is
 * written as its text.
 *
 * <p>Methods that read throw {@link HttpError} with all errors.
 */
public interface ConfigCodec {

    /** Turns the errors of a configuration that some work finds into a {@link HttpError}. */
    <T> T checked(Supplier<T> work);

    /** JSON schemas of a configuration and its parts, by name; they refer to each other as those of an OpenAPI document. */
    Map<String, Object> schemas();

    /** The whole configuration, without secrets. */
    Map<String, Object> tree(Desired desired);

    /** As {@link #tree}, but hides the arguments of {@code :commands}. For callers with the read-only key. */
    Map<String, Object> readOnlyTree(Desired desired);

    Map<String, Object> tree(Proxy proxy);

    Map<String, Object> tree(SourceRoute route);

    Map<String, Object> tree(SniRoute route);

    Proxy proxy(Object tree, Settings settings);

    /** @param proxy that gets the route */
    SourceRoute sourceRoute(Object tree, Settings settings, Proxy proxy);

    SourceRoute.Source source(String text);

    /** @param proxy that gets the route */
    SniRoute sniRoute(Object tree, Settings settings, Proxy proxy);

    /** The name of an SNI route, normalised. */
    String sniHostname(String text);

    /** @param proxy that gets the targets */
    Group group(Object tree, Settings settings, Proxy proxy);

    /** @param base has the values that the tree leaves out */
    HealthCheck healthCheck(Object tree, HealthCheck base);
}
