package io.weir.policy;

/**
 * The reason why a target gets no new connections, whatever its configured weight.
 *
 * @param cause any cause except HALF_OPEN and RECOVERING, which only lower a target's weight
 * @param detail human-readable details, such as "connection refused"; may be empty
 */
public record Exclusion(Cause cause, String detail) {

    public static final Exclusion DRAINED = new Exclusion(Cause.DRAINED, "");
    public static final Exclusion ADMINISTRATIVELY_DOWN = new Exclusion(Cause.ADMINISTRATIVELY_DOWN, "");
    public static final Exclusion UNRESOLVED = new Exclusion(Cause.UNRESOLVED, "");
    public static final Exclusion NO_INTERFACE = new Exclusion(Cause.NO_INTERFACE, "");
    public static final Exclusion CIRCUIT_OPEN = new Exclusion(Cause.CIRCUIT_OPEN, "");

    public static final Exclusion FAILED_OVER = new Exclusion(Cause.FAILED_OVER, "");
    public static final Exclusion BACKUP = new Exclusion(Cause.BACKUP, "");
    public static final Exclusion NO_WEIGHT = new Exclusion(Cause.NO_WEIGHT, "");

    public Exclusion {
        if (cause == Cause.HALF_OPEN || cause == Cause.RECOVERING) {
            throw new IllegalArgumentException(
                    "'" + cause.text() + "' only lowers a weight and cannot be an exclusion");
        }
    }

    /** @param error the error of the target's last health check; may be empty */
    public static Exclusion unhealthy(String error) {
        return new Exclusion(Cause.UNHEALTHY, error);
    }

    public String text() {
        return detail.isEmpty() ? cause.text() : cause.text() + ": " + detail;
    }
}
