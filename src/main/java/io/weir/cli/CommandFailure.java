package io.weir.cli;

import java.util.List;

/** A command that failed. Each problem is one line that says what failed, where, and what to do. */
public final class CommandFailure extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final transient List<String> problems;

    public CommandFailure(int exitCode, String problem) {
        this(exitCode, List.of(problem));
    }

    public CommandFailure(int exitCode, String problem, Throwable cause) {
        super(problem, cause);
        this.exitCode = exitCode;
        this.problems = List.of(problem);
    }

    public CommandFailure(int exitCode, List<String> problems) {
        super(String.join("; ", problems));
        this.exitCode = exitCode;
        this.problems = List.copyOf(problems);
    }

    public static CommandFailure usage(String problem) {
        return new CommandFailure(ExitCode.USAGE, problem);
    }

    public static void refuseIf(boolean condition, String problem) {
        if (condition) {
            throw usage(problem);
        }
    }

    public int exitCode() {
        return exitCode;
    }

    public List<String> problems() {
        return problems;
    }
}
