package io.weir.cli.render;

import io.weir.admin.routes.ConfigRoutes.ChangeView;
import io.weir.cli.CliJson;
import io.weir.model.Change;
import java.io.PrintWriter;
import java.util.List;
import java.util.Map;

public final class ChangesPage {

    private ChangesPage() {}

    public static List<Change> changes(List<ChangeView> views) {
        return views.stream()
                .map(view -> new Change(view.path(), view.before(), view.after(), view.needsRestart()))
                .toList();
    }

    public static void print(List<Change> changes, PrintWriter out, boolean json) {
        if (json) {
            List<ChangeView> views = changes.stream()
                    .map(change ->
                            new ChangeView(change.path(), change.before(), change.after(), change.needsRestart()))
                    .toList();
            out.println(CliJson.write(Map.of("changes", views)));
            return;
        }
        if (changes.isEmpty()) {
            out.println("nothing has changed");
        }
        changes.forEach(
                change -> out.println(change.detailedLine() + (change.needsRestart() ? " (needs a restart)" : "")));
    }
}
