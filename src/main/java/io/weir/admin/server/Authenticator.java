package io.weir.admin.server;

import io.javalin.http.Context;
import io.weir.admin.RefusedCalls;
import io.weir.admin.RefusedCalls.Reason;
import io.weir.admin.routes.Route.Access;
import io.weir.model.AdminApi;
import io.weir.model.IpAddress;
import io.weir.model.WebOrigin;
import java.net.InetSocketAddress;
import java.net.URI;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;
import org.eclipse.jetty.ee10.servlet.ServletContextRequest;

/**
 * Decides who may call the API, and blocks cross-origin and DNS rebinding requests from untrusted web pages.
 *
 * <p>If no API key is configured, the caller's address must belong to this host. This is checked even if the API
 * listens on 127.0.0.1, because the sysctl {@code route_localnet} lets other hosts on the LAN reach that address.
 */
final class Authenticator {

    private static final String ANY_ORIGIN = "*";

    private final Predicate<IpAddress> isLocalAddress;
    private final RefusedCalls refused;
    private final KeyLockout lockout = new KeyLockout();
    private volatile Policy policy;

    record Policy(AdminApi settings, ApiKeys keys) {

        static Policy of(AdminApi settings) {
            return new Policy(settings, ApiKeys.of(settings));
        }
    }

    Authenticator(Policy policy, Predicate<IpAddress> isLocalAddress, RefusedCalls refused) {
        this.policy = policy;
        this.isLocalAddress = isLocalAddress;
        this.refused = refused;
    }

    /** Returns whether the API keys have changed. */
    boolean update(Policy next) {
        boolean keysChanged = !next.keys().isSameAs(policy.keys());
        policy = next;
        return keysChanged;
    }

    Access authorize(Access access, Caller caller) {
        ApiKeys keys = policy.keys();
        if (keys.isEmpty()) {
            return authorizeWithoutKey(access, caller);
        }
        if (access == Access.ANYONE) {
            return Access.ANYONE;
        }
        Access rights = rightsOfKey(keys, caller);
        if (access == Access.WRITE && rights != Access.WRITE) {
            throw refused.refuse(Reason.READ_ONLY_KEY, caller.address(), "this key is read-only; use the full key");
        }
        return rights;
    }

    private Access rightsOfKey(ApiKeys keys, Caller caller) {
        IpAddress address = caller.address();
        String advice = "send a key: X-API-Key: KEY, or Authorization: Bearer KEY";
        String key = caller.key().orElseThrow(() -> refused.refuse(Reason.NO_KEY, address, advice));
        Optional<Access> unlessLockedOut = lockout.check(address, key, keys, System.nanoTime());
        // Lock out remote callers only. A local caller may be the operator, so just throttle it.
        if (unlessLockedOut.isEmpty() && !isLocalAddress.test(address)) {
            String message = "too many wrong keys came from " + address
                    + ": that address is locked out; try again in a few seconds, or from the node's host";
            throw refused.refuse(Reason.TOO_MANY_WRONG_KEYS, address, message);
        }
        Access rights = unlessLockedOut.orElseGet(() -> lockout.checkThrottled(key, keys));
        if (rights == Access.ANYONE) {
            throw refused.refuse(Reason.WRONG_KEY, address, "the key is not valid");
        }
        return rights;
    }

    private Access authorizeWithoutKey(Access access, Caller caller) {
        if (!isLocalAddress.test(caller.address())) {
            String message = "without a key, only requests from this host are accepted, and " + caller.address()
                    + " is another host; set an :api-key-file under :admin-api";
            throw refused.refuse(Reason.FOREIGN_ADDRESS, caller.address(), message);
        }
        if (!isLocalHost(caller.header("Host").map(Authenticator::hostOf).orElse(""))) {
            String message =
                    "without a key, the Host header must name this host; use a name such as localhost, or set an :api-key";
            throw refused.refuse(Reason.FOREIGN_HOST, caller.address(), message);
        }
        Optional<String> foreign =
                caller.header("Origin").filter(origin -> !isDashboard(origin, caller) && !isListed(origin));
        if (foreign.isEmpty()) {
            return Access.WRITE;
        }
        boolean mayRead = isAllowed(foreign.get());
        if (mayRead && access.compareTo(Access.READ) <= 0) {
            return Access.READ;
        }
        String message = mayRead
                ? "without a key, pages of any origin may not make changes or see clients; name the page's origin in"
                        + " :allowed-origins, or set an :api-key"
                : "requests from other origins are refused; add the page's origin to :allowed-origins";
        throw refused.refuse(Reason.FOREIGN_ORIGIN, caller.address(), message);
    }

    private boolean isLocalHost(String host) {
        if (host.equals("localhost") || host.endsWith(".localhost")) {
            return true;
        }
        IpAddress bind = policy.settings().bind();
        return IpAddress.tryParse(host).stream().anyMatch(address -> address.isLoopback() || address.equals(bind));
    }

    /** Whether the CORS settings let a web page from this origin read responses. */
    boolean isAllowed(String origin) {
        return isListed(origin) || origins().contains(ANY_ORIGIN);
    }

    /**
     * Whether a web page from this origin may make changes. A wildcard origin allows changes only if the API requires a
     * key. The page must still send that key.
     */
    boolean mayChange(String origin) {
        return isListed(origin)
                || origins().contains(ANY_ORIGIN) && !policy.keys().isEmpty();
    }

    private boolean isListed(String origin) {
        return !origin.equals(ANY_ORIGIN)
                && origins().stream()
                        .map(listed -> WebOrigin.canonical(listed).orElse(listed))
                        .anyMatch(origin::equalsIgnoreCase);
    }

    private List<String> origins() {
        return policy.settings().allowedOrigins().orElse(List.of());
    }

    private boolean isDashboard(String origin, Caller caller) {
        String scheme = policy.settings().tls().isPresent() ? "https" : "http";
        return caller.header("Host").stream().anyMatch(host -> origin.equalsIgnoreCase(scheme + "://" + host));
    }

    private static String hostOf(String header) {
        try {
            String host = URI.create("http://" + header).getHost();
            return host == null ? "" : host.replaceAll("[\\[\\]]", "").toLowerCase(Locale.ROOT);
        } catch (IllegalArgumentException malformed) {
            return "";
        }
    }

    /** The sender of a request. The address comes from the socket, because anyone can forge X-Forwarded-For. */
    record Caller(IpAddress address, Function<String, Optional<String>> headers) {

        static Caller of(Context context) {
            InetSocketAddress peer = (InetSocketAddress) ServletContextRequest.getServletContextRequest(context.req())
                    .getConnectionMetaData()
                    .getConnection()
                    .getEndPoint()
                    .getRemoteSocketAddress();
            return new Caller(IpAddress.of(peer.getAddress()), name -> Optional.ofNullable(context.header(name)));
        }

        Optional<String> header(String name) {
            return headers.apply(name);
        }

        Optional<String> key() {
            return header("X-API-Key")
                    .or(() -> header("Authorization")
                            .filter(value -> value.regionMatches(true, 0, "Bearer ", 0, 7))
                            .map(value -> value.substring(7).strip()));
        }
    }
}
