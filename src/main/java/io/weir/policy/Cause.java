package io.weir.policy;

/** Why a target does not have its configured weight. If several causes apply, the first in this order is reported. */
public enum Cause {
    /** The operator drained the target; existing connections continue. */
    DRAINED(true, "drained", "drained"),
    /** The operator declared the target down. */
    ADMINISTRATIVELY_DOWN(true, "administratively down", "disabled"),
    /** The target's host name has no address. */
    UNRESOLVED(true, "unresolved", "unresolved"),
    /** The target is link-local on an interface that does not exist. */
    NO_INTERFACE(true, "no interface", "unreachable"),
    CIRCUIT_OPEN(false, "circuit open", "cut off"),
    UNHEALTHY(false, "unhealthy", "unhealthy"),
    HALF_OPEN(false, "circuit half-open", "half-open"),
    RECOVERING(false, "recovering", "recovering"),
    /** A backup has replaced the target, and the proxy does not fail back. */
    FAILED_OVER(true, "replaced by a backup, until 'weir undrain'", "replaced"),
    /** The target is a backup that is not needed. */
    BACKUP(true, "backup, standing by", "standing by"),
    /** The configured weight is 0. */
    NO_WEIGHT(true, "weight 0", "weightless");

    private final boolean firm;
    private final String text;
    private final String adjective;

    Cause(boolean firm, String text, String adjective) {
        this.firm = firm;
        this.text = text;
        this.adjective = adjective;
    }

    /** Whether this cause excludes a target even if all targets fail. Other causes are only suspected failures. */
    boolean isFirm() {
        return firm;
    }

    /** The text for the affected target, such as "circuit open". */
    public String text() {
        return text;
    }

    /** The adjective for this cause in other targets' reasons, as in "took over from unhealthy targets". */
    String adjective() {
        return adjective;
    }
}
