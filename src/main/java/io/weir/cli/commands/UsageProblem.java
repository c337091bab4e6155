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
    static final class WrongValue extends TypeConversionException {

        private static final long serialVersionUID = 1L;

        WrongValue(String message) {
            super(message);
        }
    }

    /** Describes a usage error. An unknown option takes precedence over a missing argument. */
    static String of(ParameterException exception, Stream<Exception> otherErrors) {
        if (exception instanceof UnmatchedArgumentException unmatched
                && !unmatched.getUnmatched().isEmpty()) {
            return unknown(unmatched);
        }
        if (exception instanceof MissingParameterException) {
            for (Exception other : otherErrors.toList()) {
                if (other instanceof UnmatchedArgumentException unmatched
                        && unmatched.getUnmatched().getFirst().startsWith("-")) {
                    return unknown(unmatched);
                }
            }
        }
        if (exception.getCause() instanceof WrongValue refused) {
            String prefix = exception.getArgSpec() instanceof OptionSpec option ? option.longestName() + ": " : "";
            return prefix + refused.getMessage();
        }
        return Cli.firstLine(exception) + ": "
                + seeHelp(exception.getCommandLine().getCommandSpec());
    }

    private static String seeHelp(CommandSpec command) {
        return "see '" + command.qualifiedName() + " --help'";
    }

    private static String unknown(UnmatchedArgumentException exception) {
        CommandSpec command = exception.getCommandLine().getCommandSpec();
        String word = exception.getUnmatched().getFirst();
        List<String> suggestions = exception.getSuggestions();
        if (!word.startsWith("-")) {
            return command.parent() == null ? unknownCommand(word, suggestions) : surplusArgument(word, command);
        }
        String option = word.replaceFirst("=.*", ""); // the option's value could be a secret
        String hint = suggestions.isEmpty() ? "" : "did you mean '" + suggestions.getFirst() + "'? ";
        return "unknown option '" + option + "': " + hint + seeHelp(command);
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
            String arguments = NodeCommand.isTarget(first) ? first + " --proxy " + word : word + " --proxy " + first;
            return "give the proxy with --proxy: '" + name + " " + arguments + "'";
        }
        if (command.name().equals("reload") && isFile(word)) {
            return "'weir reload' takes no '" + word + "': it reloads the file that weir was started with";
        }
        boolean takesFile = command.findOption("-c") != null;
        return "'" + name + "' takes no '" + word + "': "
                + (takesFile && isFile(word) ? "name a configuration with -c " + word : seeHelp(command));
    }

    private static boolean isFile(String word) {
        return word.matches(".*[./].*") && !NodeCommand.isTarget(word);
    }
}
