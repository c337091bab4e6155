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
 * Puts the verb in front of the options that stand before it, so that the verb itself reads or refuses each of them. picocli would
 * give them to {@code weir}, and the verb would never see them.
 */
final class CommandFirst {

    private static final String HELP = "help";
    private static final String VERSION = "version";

    private CommandFirst() {}

    /**
     * @param verbs all verbs
     * @param weir makes the options that {@code weir} takes without a verb
     */
    static String[] arrange(String[] arguments, Set<String> verbs, Supplier<CommandLine> weir) {
        List<String> words = List.of(arguments);
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            boolean isVerb = verbs.contains(word) || isBuiltIn(word);
            List<String> before = words.subList(0, i);
            if (isVerb && !before.contains("--version") && !isValue(before, weir)) {
                return of(word, before, words.subList(i + 1, words.size()));
            }
            if (!word.startsWith("-") && (i == 0 || !words.get(i - 1).startsWith("-"))) {
                break; // neither a verb nor the value of an option
            }
        }
        return arguments;
    }

    /** The verbs that stand for an option. */
    static boolean isBuiltIn(String word) {
        return word.equals(HELP) || word.equals(VERSION);
    }

    /** Whether the next word is the value of the last option: {@code status} in {@code -c status}. */
    private static boolean isValue(List<String> before, Supplier<CommandLine> weir) {
        if (before.isEmpty()) {
            return false;
        }
        try {
            weir.get().parseArgs(before.toArray(String[]::new));
            return false;
        } catch (MissingParameterException missing) {
            return true;
        } catch (ParameterException ofTheVerb) {
            return false;
        }
    }

    private static String[] of(String verb, List<String> before, List<String> after) {
        List<String> rest = new ArrayList<>(before);
        rest.addAll(after);
        Stream<String> arranged = switch (verb) {
            case HELP -> Stream.concat(rest.stream(), Stream.of("--help"));
            case VERSION -> Stream.concat(Stream.of("--version"), rest.stream());
            default -> Stream.concat(Stream.of(verb), rest.stream());
        };
        return arranged.toArray(String[]::new);
    }
}
