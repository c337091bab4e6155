package io.weir.policy;

/** Why a target does not have its configured weight. If several causes apply, the first in this order is reported. */
public enum Cause {
    /** The operator took it out; existing connections go on. */
    DRAINED(true, "drained", "drained"),
    /** The operator declared it down. */
    ADMINISTRATIVELY_DOWN(true, "administratively down", "disabled"),
    /** Its host name has no address. */
    UNRESOLVED(true, "unresolved", "unresolved"),
    /** It is link-local to an interface that does not exist. */
    NO_INTERFACE(true, "no interface", "unreachable"),
    CIRCUIT_OPEN(false, "circuit open", "cut off"),
    UNHEALTHY(false, "unhealthy", "unhealthy"),
    HALF_OPEN(false, "circuit half-open", "half-open"),
    RECOVERING(false, "recovering", "recovering"),
    /** A backup has replaced it, and its proxy does not fail back. */
    FAILED_OVER(true, "replaced by a backup, until 'weir undrain'", "replaced"),
    /** It is a backup that is not needed. */
    BACKUP(true, "backup, standing by", "standing by"),
    /** Its configured weight is 0. */
    NO_WEIGHT(true, "weight 0", "weightless");

    private final boolean firm;
    private final String text;
    private final String adjective;

    Cause(boolean firm, String text, String adjective) {
        this.firm = firm;
        this.text = text;
        this.adjective = adjective;
    }

    /** Whether the target is certainly out, also when all targets fail. With other causes it is only suspected of failing. */
    boolean isFirm() {
        return firm;
    }

    /** Describes this target, as in "circuit open". */
    public String text() {
        return text;
    }

    /** Describes other targets, as in "cut off" targets. */
    String adjective() {
        return adjective;
    }
}
