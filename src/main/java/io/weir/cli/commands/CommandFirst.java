package io.weir.cli.commands;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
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

    static String[] arrange(String[] arguments, Set<String> commands, Supplier<CommandLine> weir) {
        List<String> words = List.of(arguments);
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            boolean isCommand = commands.contains(word) || isBuiltIn(word);
            List<String> before = words.subList(0, i);
            if (isCommand && !before.contains("--version") && !expectsOptionValue(before, weir)) {
                return moveToFront(words, i);
            }
            if (!word.startsWith("-") && (i == 0 || !words.get(i - 1).startsWith("-"))) {
                break; // this word is neither a command nor the value of an option, so stop searching
            }
        }
        return arguments;
    }

    static boolean isBuiltIn(String word) {
        return word.equals(HELP) || word.equals(VERSION);
    }

    private static boolean expectsOptionValue(List<String> before, Supplier<CommandLine> weir) {
        if (before.isEmpty()) {
            return false;
        }
        try {
            weir.get().parseArgs(before.toArray(String[]::new));
            return false;
        } catch (ParameterException refused) {
            return refused instanceof MissingParameterException;
        }
    }

    private static String[] moveToFront(List<String> words, int index) {
        List<String> rest = new ArrayList<>(words);
        String command = rest.remove(index);
        switch (command) {
            case HELP -> rest.addLast("--help");
            case VERSION -> rest.addFirst("--version");
            default -> rest.addFirst(command);
        }
        return rest.toArray(String[]::new);
    }
}
