package io.weir.model;

/**
 * A route for TLS clients that ask for a server name.
 *
 * @param hostname lower case; {@code *.example.com} matches one label
 * @param group their targets
 * @param sessionPersistence whether the client's address alone chooses the target
 */
public record SniRoute(String hostname, Group group, boolean sessionPersistence) {

    /** Of all proxies together. Half of the data path's map, because a change adds its routes before it removes others. */
    public static final int MAX_ROUTES = 16_384;
}
