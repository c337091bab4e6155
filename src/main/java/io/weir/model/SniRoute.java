package io.weir.model;

/**
 * A route for TLS clients that ask for a server name.
 *
 * @param hostname is kept {@link #normalised}; {@code *.example.com} matches one label
 * @param group their targets
 * @param sessionPersistence whether the client's address alone chooses the target
 */
public record SniRoute(String hostname, Group group, boolean sessionPersistence) {

    /** Of all proxies together. Half of the data path's map, because a change adds its routes before it removes others. */
    public static final int MAX_ROUTES = 16_384;

    /** @throws IllegalArgumentException if no client can ask for the name */
    public SniRoute {
        hostname = normalised(hostname);
    }

    /**
     * A name as clients send it: in lower case, without a final dot, and Unicode as {@code xn--…}.
     *
     * @throws IllegalArgumentException if no client can ask for it
     */
    public static String normalised(String hostname) {
        return ServerName.normalised(hostname);
    }

    public SniRoute withGroup(Group other) {
        return new SniRoute(hostname, other, sessionPersistence);
    }
}
