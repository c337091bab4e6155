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
final class ArgumentOrder {

    private static final String HELP = "help";
    private static final String VERSION = "version";

    private ArgumentOrder() {}

    static String[] reorder(String[] arguments, Set<String> commands, Supplier<CommandLine> rootParser) {
        List<String> args = List.of(arguments);
        for (int i = 0; i < args.size(); i++) {
            String arg = args.get(i);
            boolean isCommand = commands.contains(arg) || isBuiltIn(arg);
            List<String> preceding = args.subList(0, i);
            if (isCommand && !preceding.contains("--version") && !expectsOptionValue(preceding, rootParser)) {
                return moveToFront(args, i);
            }
            if (!arg.startsWith("-") && (i == 0 || !args.get(i - 1).startsWith("-"))) {
                break; // this word is neither a command nor the value of an option, so stop searching
            }
        }
        return arguments;
    }

    static boolean isBuiltIn(String arg) {
        return arg.equals(HELP) || arg.equals(VERSION);
    }

    private static boolean expectsOptionValue(List<String> preceding, Supplier<CommandLine> rootParser) {
        if (preceding.isEmpty()) {
            return false;
        }
        try {
            rootParser.get().parseArgs(preceding.toArray(String[]::new));
            return false;
        } catch (ParameterException e) {
            return e instanceof MissingParameterException;
        }
    }

    private static String[] moveToFront(List<String> args, int index) {
        List<String> rest = new ArrayList<>(args);
        String command = rest.remove(index);
        switch (command) {
            case HELP -> rest.addLast("--help");
            case VERSION -> rest.addFirst("--version");
            default -> rest.addFirst(command);
        }
        return rest.toArray(String[]::new);
    }
}
