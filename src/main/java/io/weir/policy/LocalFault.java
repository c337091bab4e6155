package io.weir.policy;

/**
 * A check that failed because this host has no route or no link to the target. The target gets no connections from this host,
 * but the failure says nothing about it and is not shared. The error's first words mark it, so that the mark is shown and stored
 * wherever the error is.
 */
public final class LocalFault {

    private static final String MARK = "this host has no ";

    private LocalFault() {}

    /** @param lacking what the host lacks, as in "route to it" */
    public static String error(String lacking) {
        return MARK + lacking;
    }

    public static boolean is(String error) {
        return error.startsWith(MARK);
    }
}
