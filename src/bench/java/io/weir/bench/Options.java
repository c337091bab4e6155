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

    private final List<String> words;

    Options(String... words) {
        this.words = new ArrayList<>(List.of(words));
    }

    static final class Usage extends RuntimeException {
        private static final long serialVersionUID = 1;

        Usage(String why) {
            super(why);
        }
    }

    boolean flag(String option) {
        return words.removeIf(option::equals);
    }

    int number(String option, int otherwise) {
        List<String> value = value(option, "a number");
        if (value.isEmpty()) {
            return otherwise;
        }
        if (!value.getFirst().matches("[0-9]{1,8}")) {
            throw new Usage(option + " takes a number");
        }
        return Integer.parseInt(value.getFirst());
    }

    OptionalInt positive(String option) {
        int number = number(option, -1);
        if (number == 0) {
            throw new Usage(option + " must be at least 1");
        }
        return number < 0 ? OptionalInt.empty() : OptionalInt.of(number);
    }

    Optional<Path> directory(String option) {
        return value(option, "a revision or a directory").stream().map(Path::of).findFirst();
    }

    /**
     * Parses an option whose value is a comma-separated subset of {@code known}. Returns the selected names in the
     * order of {@code known}, or all names if the option is absent.
     */
    Set<String> choice(String option, List<String> known) {
        String names = String.join(",", known);
        List<String> value = value(option, "some of " + names);
        if (value.isEmpty()) {
            return new LinkedHashSet<>(known);
        }
        List<String> chosen = Arrays.asList(value.getFirst().split(","));
        if (!known.containsAll(chosen)) {
            throw new Usage(option + " takes some of " + names);
        }
        return new LinkedHashSet<>(known.stream().filter(chosen::contains).toList());
    }

    /** Removes an option from the arguments and returns its value, or an empty list if the option is absent. */
    private List<String> value(String option, String what) {
        int place = words.indexOf(option);
        if (place < 0) {
            return List.of();
        }
        if (place + 1 == words.size()) {
            throw new Usage(option + " takes " + what);
        }
        words.remove(place);
        return List.of(words.remove(place));
    }

    List<String> rest() {
        return List.copyOf(words);
    }
}
