package io.weir.cli;

import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** A command that failed. Each problem is one line that says what failed, where, and what to do. */
public final class CommandFailure extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final int exitCode;
    private final transient List<String> problems;
    private final transient List<String> ranked;

    public CommandFailure(int exitCode, String problem) {
        this(exitCode, List.of(problem));
    }

    public CommandFailure(int exitCode, String problem, Throwable cause) {
        this(exitCode, problem);
        initCause(cause);
    }

    public CommandFailure(int exitCode, List<String> problems) {
        this(exitCode, problems, problems);
    }

    /** @param ranked the messages of {@code problems}, reordered so that the most useful one is first */
    CommandFailure(int exitCode, List<String> problems, List<String> ranked) {
        super(String.join("; ", problems));
        this.exitCode = exitCode;
        this.problems = List.copyOf(problems);
        this.ranked = List.copyOf(ranked);
    }

    public static CommandFailure usage(String problem) {
        return new CommandFailure(ExitCode.USAGE, problem);
    }

    public static CommandFailure usage(String problem, Throwable cause) {
        return new CommandFailure(ExitCode.USAGE, problem, cause);
    }

    public static CommandFailure failed(String problem) {
        return new CommandFailure(ExitCode.FAILED, problem);
    }

    public static CommandFailure failed(String problem, Throwable cause) {
        return new CommandFailure(ExitCode.FAILED, problem, cause);
    }

    public static CommandFailure unreachable(String problem) {
        return new CommandFailure(ExitCode.UNREACHABLE, problem);
    }

    public static <T> T parseOption(String option, Supplier<T> parser) {
        try {
            return parser.get();
        } catch (IllegalArgumentException invalid) {
            throw usage(option + ": " + invalid.getMessage(), invalid);
        }
    }

    public static void refuseIf(boolean condition, String problem) {
        if (condition) {
            throw usage(problem);
        }
    }

    public static void refuseIfAny(List<String> problems) {
        if (!problems.isEmpty()) {
            throw new CommandFailure(ExitCode.USAGE, problems);
        }
    }

    public static void requireRange(String option, @Nullable Number value, long min, long max) {
        if (value != null && (value.longValue() < min || value.longValue() > max)) {
            throw usage(option + " must be from " + min + " to " + max + ", not " + value);
        }
    }

    public int exitCode() {
        return exitCode;
    }

    public List<String> problems() {
        return problems;
    }

    public String mainProblem() {
        return ranked.getFirst();
    }
}
