package io.weir.cli.render;

import io.weir.cli.CliJson;
import io.weir.model.Change;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;

public final class ChangesPage {

    private ChangesPage() {}

    public static void print(List<Change> changes, PrintWriter out, boolean json) {
        if (json) {

            out.println(CliJson.write(Map.of("changes", changes)));
            return;
        }
        if (changes.isEmpty()) {
            out.println("nothing has changed");
        }
        changes.forEach(
                change -> out.println(change.detailedLine() + (change.needsRestart() ? " (needs a restart)" : "")));
    }
}
