// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.render;

import io.weir.admin.routes.RevisionRoutes.DifferencesView;
import io.weir.cli.ControlCharacters;
import io.weir.model.Change;
import io.weir.model.Plural;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** Shows how a node's configuration differs from those of its peers and from its own file. */
public record DifferencesPage(DifferencesView view) {

    /** One line for each peer or file that differs. */
    public List<String> summary() {
        return differences().keySet().stream()
                .map(other -> other + " differs from what this node serves: 'weir cluster diff' says where")
                .toList();
    }

    public void print(PrintWriter out) {
        differences().forEach((other, changes) -> {
            out.println("this node -> " + other + ":");
            changes.forEach(change -> out.println("  " + ControlCharacters.replaceInLines(change.detailedLine())));
        });
        view.unknown()
                .forEach(peer -> out.println(
                        peer + " did not report its configuration: it is busy, or runs an earlier version"));
        if (differences().isEmpty()) {
            int peers = view.peers().size();
            out.println(
                    peers == 0
                            ? "no peer was compared, because none responds; this node's configuration matches its file or revision"
                            : "no difference; compared with " + Plural.of(peers, "peer"));
        }
    }

    private Map<String, List<Change>> differences() {
        Map<String, List<Change>> all = new LinkedHashMap<>(view.peers());
        all.put("its own file", view.unsaved());
        all.values().removeIf(List::isEmpty);
        return all;
    }
}
