package io.weir.cli.commands;

import io.weir.cli.commands.UsageProblem.WrongValue;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;

/** Parses the values of command-line options. It rejects ambiguous forms that Java's own parsers accept. */
final class OptionValues {

    private OptionValues() {}

    static Path path(String text) {
        if (text.isBlank()) {
            throw new WrongValue("the file name is empty");
        }
        try {
            return Path.of(text);
        } catch (InvalidPathException invalid) {
            throw new WrongValue("the file name cannot be encoded in this locale: start weir with LC_ALL=C.UTF-8");
        }
    }

    /** Parses a decimal integer. A leading zero is rejected, because the user may have meant an octal number. */
    static int integer(String text) {
        if (text.matches("-?(0|[1-9][0-9]{0,8})")) {
            return Integer.parseInt(text);
        }
        throw new WrongValue("'" + text + "' is not a whole number: write digits only, as in 30");
    }

    static double decimal(String text) {
        if (text.matches("-?[0-9]{1,9}(\\.[0-9]{1,9})?")) {
            return Double.parseDouble(text);
        }
        throw new WrongValue("'" + text + "' is not a number: write it as in 0.5");
    }
}
