package io.weir.cli;

public final class ExitCode {

    public static final int DONE = 0;
    public static final int FAILED = 1;
    /** Wrong usage or an invalid configuration. */
    public static final int USAGE = 2;
    /** No node or data path was found. */
    public static final int UNREACHABLE = 3;
    /** Missing privileges, or a missing kernel feature. */
    public static final int UNSUPPORTED = 4;

    private ExitCode() {}
}
