package io.weir.bench;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;

/** The command-line arguments. Each option is removed from the list when it is read. */
final class Options {

    private final List<String> arguments;

    Options(String... arguments) {
        this.arguments = new ArrayList<>(List.of(arguments));
    }

    static final class UsageException extends RuntimeException {
        private static final long serialVersionUID = 1;

        UsageException(String message) {
            super(message);
        }
    }

    boolean flag(String option) {
        return arguments.removeIf(option::equals);
    }

    int number(String option, int defaultValue) {
        List<String> value = takeValue(option, "a number");
        if (value.isEmpty()) {
            return defaultValue;
        }
        if (!value.getFirst().matches("[0-9]{1,8}")) {
            throw new UsageException(option + " takes a number");
        }
        return Integer.parseInt(value.getFirst());
    }

    OptionalInt positive(String option) {
        int number = number(option, -1);
        if (number == 0) {
            throw new UsageException(option + " must be at least 1");
        }
        return number < 0 ? OptionalInt.empty() : OptionalInt.of(number);
    }

    Optional<Path> directory(String option) {
        return takeValue(option, "a revision or a directory").stream()
                .map(Path::of)
                .findFirst();
    }

    /**
     * Parses an option whose value is a comma-separated subset of {@code known}. Returns the selected names in the
     * order of {@code known}, or all names if the option is absent.
     */
    Set<String> choice(String option, List<String> known) {
        String names = String.join(",", known);
        List<String> value = takeValue(option, "some of " + names);
        if (value.isEmpty()) {
            return new LinkedHashSet<>(known);
        }
        List<String> chosen = Arrays.asList(value.getFirst().split(","));
        if (!known.containsAll(chosen)) {
            throw new UsageException(option + " takes some of " + names);
        }
        return new LinkedHashSet<>(known.stream().filter(chosen::contains).toList());
    }

    /** Removes an option from the arguments and returns its value, or an empty list if the option is absent. */
    private List<String> takeValue(String option, String expected) {
        int index = arguments.indexOf(option);
        if (index < 0) {
            return List.of();
        }
        if (index + 1 == arguments.size()) {
            throw new UsageException(option + " takes " + expected);
        }
        arguments.remove(index);
        return List.of(arguments.remove(index));
    }

    List<String> remaining() {
        return List.copyOf(arguments);
    }
}
