package io.weir.cli.commands;

import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.TypeConversionException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Describes a command-line error in one line, with a suggestion. */
final class UsageProblem {

    private UsageProblem() {}

    /** The message gives the reason and a valid example. */
    static final class InvalidValue extends TypeConversionException {

        private static final long serialVersionUID = 1L;

        InvalidValue(String message) {
            super(message);
        }
    }

    /** Describes a usage error. An unknown option takes precedence over a missing argument. */
    static String of(ParameterException exception, Stream<Exception> otherErrors) {
        if (exception instanceof UnmatchedArgumentException unmatched
                && !unmatched.getUnmatched().isEmpty()) {
            return describeUnmatched(unmatched);
        }
        if (exception instanceof MissingParameterException) {
            for (Exception other : otherErrors.toList()) {
                if (other instanceof UnmatchedArgumentException unmatched
                        && unmatched.getUnmatched().getFirst().startsWith("-")) {
                    return describeUnmatched(unmatched);
                }
            }
        }
        if (exception.getCause() instanceof InvalidValue cause) {
            String prefix = exception.getArgSpec() instanceof OptionSpec option ? option.longestName() + ": " : "";
            return prefix + cause.getMessage();
        }
        return Cli.firstLine(exception) + ": "
                + seeHelp(exception.getCommandLine().getCommandSpec());
    }

    private static String seeHelp(CommandSpec command) {
        return "see '" + command.qualifiedName() + " --help'";
    }

    private static String describeUnmatched(UnmatchedArgumentException exception) {
        CommandSpec command = exception.getCommandLine().getCommandSpec();
        String arg = exception.getUnmatched().getFirst();
        List<String> suggestions = exception.getSuggestions();
        if (!arg.startsWith("-")) {
            return command.parent() == null ? unknownCommand(arg, suggestions) : surplusArgument(arg, command);
        }
        String option = arg.replaceFirst("=.*", ""); // omit the option's value, which could be a secret
        String hint = suggestions.isEmpty() ? "" : "did you mean '" + suggestions.getFirst() + "'? ";
        return "unknown option '" + option + "': " + hint + seeHelp(command);
    }

    private static String unknownCommand(String arg, List<String> suggestions) {
        if (isFile(arg)) {
            return "unknown command '" + arg + "': a configuration is run with 'weir run " + arg
                    + "', and checked with 'weir check " + arg + "'";
        }
        return "unknown command '" + arg + "': "
                + (suggestions.isEmpty() ? "see 'weir --help'" : "did you mean '" + suggestions.getFirst() + "'?");
    }

    private static String surplusArgument(String arg, CommandSpec command) {
        String name = command.qualifiedName();
        List<PositionalParamSpec> parameters = command.positionalParameters();
        String first =
                parameters.isEmpty() ? "" : String.valueOf(parameters.getFirst().<Object>getValue());
        if (!parameters.isEmpty() && parameters.getFirst().paramLabel().equals("FILE")) {
            return "one configuration at a time: '" + name + " " + first + "', then '" + name + " " + arg + "'";
        }
        if (!parameters.isEmpty()
                && command.findOption("--proxy") != null
                && NodeCommand.isTarget(first) != NodeCommand.isTarget(arg)) {
            String arguments = NodeCommand.isTarget(first) ? first + " --proxy " + arg : arg + " --proxy " + first;
            return "give the proxy with --proxy: '" + name + " " + arguments + "'";
        }
        if (command.name().equals("reload") && isFile(arg)) {
            return "'weir reload' takes no '" + arg + "': it reloads the file that weir was started with";
        }
        boolean takesFile = command.findOption("-c") != null;
        return "'" + name + "' takes no '" + arg + "': "
                + (takesFile && isFile(arg) ? "name a configuration with -c " + arg : seeHelp(command));
    }

    private static boolean isFile(String arg) {
        return arg.matches(".*[./].*") && !NodeCommand.isTarget(arg);
    }
}
