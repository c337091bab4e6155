package io.weir.model;

/**
 * A route for TLS clients that ask for a server name.
 *
 * @param hostname the server name in {@link #normalised} form; the * in {@code *.example.com} matches one label
 * @param sessionPersistence whether the client's address alone chooses the target
 */
public record SniRoute(String hostname, Group group, boolean sessionPersistence) {

    /**
     * The maximum total number of SNI routes over all proxies. This is half the size of the BPF map, because an update
     * adds the new routes before it removes the old ones.
     */
    public static final int MAX_ROUTES = ModelLimits.WEIR_GROUPS / 2;

    /** @throws IllegalArgumentException if the host name is not a valid TLS server name */
    public SniRoute {
        hostname = normalised(hostname);
    }

    /**
     * Returns a name as clients send it: in lower case, without a final dot, and with Unicode labels as {@code xn--…}.
     *
     * @throws IllegalArgumentException if it is not a valid server name
     */
    public static String normalised(String hostname) {
        return new ServerName(hostname).normalised();
    }

    public SniRoute withGroup(Group other) {
        return new SniRoute(hostname, other, sessionPersistence);
    }
}
