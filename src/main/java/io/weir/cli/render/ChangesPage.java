package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CliJson;
import io.weir.model.Change;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Prints the changes of a configuration, one line each. */
public final class ChangesPage {

    private ChangesPage() {}

    /**
     * A change as JSON.
     *
     * @param before the text in the file; null if there was none
     * @param after the text in the file; null if there is none any more
     */
    record ChangeView(
            String path, @Nullable String before, @Nullable String after, boolean needsRestart) {

        static ChangeView of(Change change) {
            return new ChangeView(
                    change.path(), change.before().orElse(null), change.after().orElse(null), change.needsRestart());
        }
    }

    record ChangesView(List<ChangeView> changes) {}

    /** Reads the changes from an answer of the admin API. */
    public static List<Change> read(JsonNode answer) {
        return changes(answer.path("changes"));
    }

    static List<Change> changes(JsonNode list) {
        return list.valueStream()
                .map(change -> new Change(
                        change.path("path").asText(),
                        Optional.ofNullable(change.path("before").textValue()),
                        Optional.ofNullable(change.path("after").textValue()),
                        change.path("needs-restart").asBoolean()))
                .toList();
    }

    public static void print(List<Change> changes, PrintWriter out, boolean json) {
        if (json) {
            out.println(CliJson.write(
                    new ChangesView(changes.stream().map(ChangeView::of).toList())));
            return;
        }
        if (changes.isEmpty()) {
            out.println("nothing has changed");
        }
        changes.forEach(
                change -> out.println(change.detailedLine() + (change.needsRestart() ? " (needs a restart)" : "")));
    }
}
