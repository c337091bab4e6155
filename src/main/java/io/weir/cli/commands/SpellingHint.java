package io.weir.cli.commands;

import io.weir.model.Spelling;
import java.util.List;

/** Suggests the nearest known name for a wrong one. */
final class SpellingHint {

    private SpellingHint() {}

    /**
     * The hint for a wrong name.
     *
     * @return text to append to the message; may be empty
     */
    static String nearest(String word, List<String> known) {
        return known.isEmpty() ? "" : "; the nearest known one is " + Spelling.nearest(word, known);
    }
}
