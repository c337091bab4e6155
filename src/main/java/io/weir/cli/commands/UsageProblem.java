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

/** Says in one line what is wrong with a command line, and what to type instead. */
final class UsageProblem {

    private UsageProblem() {}

    /** A value that cannot be used. Its message says why, and what to write. */
    static final class WrongValue extends TypeConversionException {

        private static final long serialVersionUID = 1L;

        WrongValue(String message) {
            super(message);
        }
    }

    /** @param further what else is wrong with the command line. An unknown option matters more than a missing argument. */
    static String of(ParameterException exception, Stream<Exception> further) {
        return switch (exception) {
            case UnmatchedArgumentException unmatched
            when !unmatched.getUnmatched().isEmpty() -> unknown(unmatched);
            case MissingParameterException missing ->
                further.filter(UnmatchedArgumentException.class::isInstance)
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

    private static String name(CommandLine verb) {
        return verb.getCommandSpec().qualifiedName();
    }

    private static String unknown(UnmatchedArgumentException exception) {
        CommandLine verb = exception.getCommandLine();
        String word = exception.getUnmatched().getFirst();
        if (word.startsWith("-")) {
            return unknownOption(word.replaceFirst("=.*", ""), exception.getSuggestions(), verb);
        }
        return verb.getParent() == null
                ? unknownVerb(word, exception.getSuggestions())
                : tooMuch(word, verb.getCommandSpec());
    }

    /** @param option without its value, which can be a secret */
    private static String unknownOption(String option, List<String> near, CommandLine verb) {
        return "unknown option '" + option + "': "
                + (near.isEmpty() ? "" : "did you mean '" + near.getFirst() + "'? ")
                + "see '" + name(verb) + " --help'";
    }

    private static String unknownVerb(String word, List<String> near) {
        if (isFile(word)) {
            return "unknown verb '" + word + "': a configuration is run with 'weir run " + word
                    + "', and checked with 'weir check " + word + "'";
        }
        return "unknown verb '" + word + "': "
                + (near.isEmpty() ? "see 'weir --help'" : "did you mean '" + near.getFirst() + "'?");
    }

    /** An argument more than the verb takes. */
    private static String tooMuch(String word, CommandSpec verb) {
        String name = verb.qualifiedName();
        List<PositionalParamSpec> taken = verb.positionalParameters();
        String first = taken.isEmpty() ? "" : String.valueOf(taken.getFirst().<Object>getValue());
        if (!taken.isEmpty() && taken.getFirst().paramLabel().equals("FILE")) {
            return "one configuration at a time: '" + name + " " + first + "', then '" + name + " " + word + "'";
        }
        if (!taken.isEmpty()
                && verb.findOption("--proxy") != null
                && NodeCommand.isTarget(first) != NodeCommand.isTarget(word)) {
            return "the proxy is an option: '" + name + " " + (NodeCommand.isTarget(first) ? first : word) + " --proxy "
                    + (NodeCommand.isTarget(first) ? word : first) + "'";
        }
        if (verb.name().equals("reload") && isFile(word)) {
            return "'weir reload' takes no '" + word + "': it reads the file again that weir was started with";
        }
        boolean takesFile = verb.findOption("-c") != null;
        return "'" + name + "' takes no '" + word + "': "
                + (takesFile && isFile(word) ? "name a configuration with -c " + word : "see '" + name + " --help'");
    }

    private static boolean isFile(String word) {
        return word.matches(".*[./].*") && !NodeCommand.isTarget(word);
    }
}
