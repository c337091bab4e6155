package io.weir.engine;

import io.weir.model.Endpoint;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** Thrown if a command conflicts with the current state. Nothing was changed. The message is a single line. */
public final class RefusedException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    public enum Reason {
        NOT_CONFIGURED,
        UNKNOWN_PROXY,
        UNKNOWN_ROUTE,
        UNKNOWN_INTERFACE,
        UNKNOWN_TARGET,
        /** The command cannot run in the node's current state, or has already been carried out. */
        NOT_NOW,
        DUPLICATE_NAME,
        DUPLICATE_ROUTE,
        /** Two proxies would match the same packets. */
        LISTENER_CONFLICT,
        /** A target group has weights or targets that a configuration file would not allow. */
        INVALID_GROUP,
        /** No client could ever match the route. */
        INVALID_ROUTE,
        UNSUPPORTED,
        UNRESOLVED_NAME,
        /** A BPF map of the data path is full. */
        NO_ROOM,
        /** Too many commands are queued; try again later. */
        BUSY,
        CLOSED
    }

    private final Reason reason;
    private transient Map<String, String> hosts = Map.of();
    private transient Optional<String> proxy = Optional.empty();
    private transient Optional<Endpoint> target = Optional.empty();
    private long retryAfterMs;

    public RefusedException(Reason reason, String message) {
        super(message);
        this.reason = reason;
    }

    public static RefusedException unknownProxy(String name) {
        RefusedException refused = new RefusedException(Reason.UNKNOWN_PROXY, "there is no proxy '" + name + "'");
        refused.proxy = Optional.of(name);
        return refused;
    }

    /** Creates the exception for an unknown target. {@code proxy} is empty if all proxies were searched. */
    public static RefusedException unknownTarget(Optional<String> proxy, Endpoint target) {
        String message =
                proxy.map(name -> "proxy '" + name + "' has no target ").orElse("no proxy has the target ") + target;
        RefusedException refused = new RefusedException(Reason.UNKNOWN_TARGET, message);
        refused.proxy = proxy;
        refused.target = Optional.of(target);
        return refused;
    }

    /** The proxy's name. Only {@link #unknownProxy} and {@link #unknownTarget} set it. */
    public Optional<String> proxy() {
        return proxy;
    }

    /** The target that was not found. Empty unless {@link #unknownTarget} created this exception. */
    public Optional<Endpoint> target() {
        return target;
    }

    /** @param hosts maps each unresolved host name to its error message; must not be empty */
    public static RefusedException unresolved(Map<String, String> hosts) {
        RefusedException refused = new RefusedException(Reason.UNRESOLVED_NAME, String.join("; ", hosts.values()));
        refused.hosts = new LinkedHashMap<>(hosts);
        return refused;
    }

    /** The unresolved host names that caused the refusal, each with a message for the operator. */
    public Map<String, String> hosts() {
        return hosts;
    }

    public static RefusedException noRoom(String message, long retryAfterMs) {
        RefusedException refused = new RefusedException(Reason.NO_ROOM, message);
        refused.retryAfterMs = retryAfterMs;
        return refused;
    }

    /** How long to wait before a retry, if the BPF maps are only temporarily full; 0 if waiting cannot help. */
    public long retryAfterMs() {
        return retryAfterMs;
    }

    public Reason reason() {
        return reason;
    }
}
