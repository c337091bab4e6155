package io.weir.policy;

/** Why a target does not have its configured weight. If several causes apply, the first one listed is reported. */
public enum Cause {
    /** The operator drained the target; existing connections continue. */
    DRAINED(true, "drained", "drained"),
    ADMINISTRATIVELY_DOWN(true, "administratively down", "disabled"),
    /** The target's host name has no address. */
    UNRESOLVED(true, "unresolved", "unresolved"),
    /** The target has a link-local address on an interface that does not exist. */
    NO_INTERFACE(true, "no interface", "unreachable"),
    CIRCUIT_OPEN(false, "circuit open", "circuit-open"),
    UNHEALTHY(false, "unhealthy", "unhealthy"),
    HALF_OPEN(false, "circuit half-open", "half-open"),
    RECOVERING(false, "recovering", "recovering"),
    /** A backup target took over from this target, and the proxy is configured not to fail back. */
    FAILED_OVER(true, "replaced by a backup, until 'weir undrain'", "replaced"),
    /** The target is a backup, and is idle because enough primary targets are available. */
    BACKUP(true, "backup, standing by", "standing by"),
    NO_WEIGHT(true, "weight 0", "zero-weight");

    private final boolean hard;
    private final String text;
    private final String adjective;

    Cause(boolean hard, String text, String adjective) {
        this.hard = hard;
        this.text = text;
        this.adjective = adjective;
    }

    /** Whether this cause forbids using the target even as a last resort, when all other targets are down. */
    boolean isHard() {
        return hard;
    }

    /** The cause as shown to the operator, such as "circuit open". */
    public String text() {
        return text;
    }

    /** Returns an adjective for use in messages, as in "took over from unhealthy targets". */
    String adjective() {
        return adjective;
    }
}
