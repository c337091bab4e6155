package io.weir.cli.commands;

import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;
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

    /** An invalid option value. The message gives the reason and a valid example. */
    static final class WrongValue extends TypeConversionException {

        private static final long serialVersionUID = 1L;

        WrongValue(String message) {
            super(message);
        }
    }

    /** Describes the error. An unknown option among the other errors takes precedence over a missing argument. */
    static String of(ParameterException exception, Stream<Exception> otherErrors) {
        return switch (exception) {
            case UnmatchedArgumentException unmatched
            when !unmatched.getUnmatched().isEmpty() -> unknown(unmatched);
            case MissingParameterException missing ->
                otherErrors
                        .filter(UnmatchedArgumentException.class::isInstance)
                        .map(UnmatchedArgumentException.class::cast)
                        .filter(unmatched -> unmatched.getUnmatched().getFirst().startsWith("-"))
                        .findFirst()
                        .map(UsageProblem::unknown)
                        .orElseGet(() -> other(missing));
            default -> other(exception);
        };
    }

    private static String other(ParameterException exception) {
        return exception.getCause() instanceof WrongValue refused
                ? (exception.getArgSpec() instanceof OptionSpec option ? option.longestName() + ": " : "")
                        + refused.getMessage()
                : Cli.firstLine(exception) + ": see '" + name(exception.getCommandLine()) + " --help'";
    }

    private static String name(CommandLine command) {
        return command.getCommandSpec().qualifiedName();
    }

    private static String unknown(UnmatchedArgumentException exception) {
        CommandLine command = exception.getCommandLine();
        String word = exception.getUnmatched().getFirst();
        if (!word.startsWith("-")) {
            return command.getParent() == null
                    ? unknownCommand(word, exception.getSuggestions())
                    : surplusArgument(word, command.getCommandSpec());
        }
        List<String> suggestions = exception.getSuggestions();
        String option = word.replaceFirst("=.*", ""); // the option's value could be a secret
        return "unknown option '" + option + "': "
                + (suggestions.isEmpty() ? "" : "did you mean '" + suggestions.getFirst() + "'? ")
                + "see '" + name(command) + " --help'";
    }

    private static String unknownCommand(String word, List<String> suggestions) {
        if (isFile(word)) {
            return "unknown command '" + word + "': a configuration is run with 'weir run " + word
                    + "', and checked with 'weir check " + word + "'";
        }
        return "unknown command '" + word + "': "
                + (suggestions.isEmpty() ? "see 'weir --help'" : "did you mean '" + suggestions.getFirst() + "'?");
    }

    private static String surplusArgument(String word, CommandSpec command) {
        String name = command.qualifiedName();
        List<PositionalParamSpec> parameters = command.positionalParameters();
        String first =
                parameters.isEmpty() ? "" : String.valueOf(parameters.getFirst().<Object>getValue());
        if (!parameters.isEmpty() && parameters.getFirst().paramLabel().equals("FILE")) {
            return "one configuration at a time: '" + name + " " + first + "', then '" + name + " " + word + "'";
        }
        if (!parameters.isEmpty()
                && command.findOption("--proxy") != null
                && NodeCommand.isTarget(first) != NodeCommand.isTarget(word)) {
            return "give the proxy with --proxy: '" + name + " " + (NodeCommand.isTarget(first) ? first : word)
                    + " --proxy " + (NodeCommand.isTarget(first) ? word : first) + "'";
        }
        if (command.name().equals("reload") && isFile(word)) {
            return "'weir reload' takes no '" + word + "': it reloads the file that weir was started with";
        }
        boolean takesFile = command.findOption("-c") != null;
        return "'" + name + "' takes no '" + word + "': "
                + (takesFile && isFile(word) ? "name a configuration with -c " + word : "see '" + name + " --help'");
    }

    private static boolean isFile(String word) {
        return word.matches(".*[./].*") && !NodeCommand.isTarget(word);
    }
}
