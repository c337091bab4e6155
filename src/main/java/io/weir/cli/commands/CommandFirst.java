package io.weir.cli.commands;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.MissingParameterException;
import picocli.CommandLine.ParameterException;

/**
 * Reorders arguments so that "weir -v status" becomes "weir status -v". Otherwise picocli would assign the leading
 * options to {@code weir} itself, and the subcommand would never see them.
 */
final class CommandFirst {

    private static final String HELP = "help";
    private static final String VERSION = "version";

    private CommandFirst() {}

    /**
     * Moves the command's name to the front of the arguments.
     *
     * @param commands the names of all commands
     * @param weir creates the parser for the options of {@code weir} itself
     */
    static String[] arrange(String[] arguments, Set<String> commands, Supplier<CommandLine> weir) {
        List<String> words = List.of(arguments);
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            boolean isCommand = commands.contains(word) || isBuiltIn(word);
            List<String> before = words.subList(0, i);
            if (isCommand && !before.contains("--version") && !isValue(before, weir)) {
                return of(word, before, words.subList(i + 1, words.size()));
            }
            if (!word.startsWith("-") && (i == 0 || !words.get(i - 1).startsWith("-"))) {
                break; // this word is neither a command nor the value of an option, so stop searching
            }
        }
        return arguments;
    }

    /** Whether the word is {@code help} or {@code version}, which are aliases for the options of the same name. */
    static boolean isBuiltIn(String word) {
        return word.equals(HELP) || word.equals(VERSION);
    }

    /** Whether {@code before} ends with an option that needs a value, so that the next word is not a command. */
    private static boolean isValue(List<String> before, Supplier<CommandLine> weir) {
        if (before.isEmpty()) {
            return false;
        }
        try {
            weir.get().parseArgs(before.toArray(String[]::new));
            return false;
        } catch (MissingParameterException missing) {
            return true;
        } catch (ParameterException unknownOption) {
            return false;
        }
    }

    private static String[] of(String command, List<String> before, List<String> after) {
        List<String> rest = new ArrayList<>(before);
        rest.addAll(after);
        Stream<String> arranged = switch (command) {
            case HELP -> Stream.concat(rest.stream(), Stream.of("--help"));
            case VERSION -> Stream.concat(Stream.of("--version"), rest.stream());
            default -> Stream.concat(Stream.of(command), rest.stream());
        };
        return arranged.toArray(String[]::new);
    }
}
