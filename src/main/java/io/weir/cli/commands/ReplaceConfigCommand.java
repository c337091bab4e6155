// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.weir.admin.routes.ConfigRoutes.AccessListsView;
import io.weir.admin.routes.RevisionRoutes.RevisionResultView;
import io.weir.admin.routes.RevisionRoutes.RevisionTextView;
import io.weir.admin.routes.Route.Done;
import io.weir.cli.Failures;
import io.weir.cli.ViewReader;
import io.weir.config.ConfigFile;
import io.weir.config.StoredList;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** A command that replaces the whole configuration once all nodes have validated it and the user has confirmed. */
abstract class ReplaceConfigCommand extends NodeCommand {

    /**
     * A downloaded configuration ends with this comment, followed by its revision ID. When the file is applied again,
     * the ID tells the node whether someone else has changed the configuration in the meantime.
     */
    private static final String MARKER = ";; made from weir revision ";

    private static final Pattern MARKER_LINE =
            Pattern.compile("^\\h*" + MARKER + "(\\S+)\\h*(\\R|\\z)", Pattern.MULTILINE);

    /** Group 1 matches a control character that is outside EDN strings and comments. */
    private static final Pattern UNQUOTED_CONTROL =
            Pattern.compile("\"(?:[^\"\\\\]++|\\\\.)*+\"|;[^\\r\\n]*+|([\\x00-\\x1f&&[^\\t\\r\\n]])");

    @Option(names = "--yes", description = "Do not ask for confirmation")
    private boolean yes;

    @Option(names = "--dry-run", description = "Validate on all nodes and show the changes without applying them")
    private boolean dryRun;

    @Option(
            names = "--confirm",
            paramLabel = "SECONDS",
            description = "Roll back after this time, unless 'weir confirm' is run")
    private @Nullable Integer confirm;

    /**
     * Returns a revision as EDN text for a backup. Replaces control characters between tokens with spaces. Otherwise
     * the CLI would print them as escape sequences, which would make the backup invalid EDN.
     */
    static String backupText(RevisionTextView revision) {
        return UNQUOTED_CONTROL
                .matcher(withMarker(revision, revision.lists()))
                .replaceAll(match -> match.start(1) < 0 ? "$0" : " ");
    }

    static String withMarker(RevisionTextView revision, String lists) {
        String text = revision.text();
        return text + (text.endsWith("\n") ? "" : "\n") + lists + MARKER + revision.id() + "\n";
    }

    /**
     * Applies the configuration in the file. Returns true if it was applied or is already in effect.
     *
     * @param isRestore true to overwrite any changes that were made in the cluster after the file was downloaded
     */
    final boolean apply(Path file, String name, boolean isRestore) {
        String text = Failures.ofConfig(() -> ConfigFile.revisionText(file));
        refuseIf(
                text.isBlank(),
                "nothing has changed, because " + file + " is empty; a configuration is a map {:proxies […]}");
        Matcher marker = MARKER_LINE.matcher(text);
        Map<String, Object> body = new HashMap<>(Map.of("name", name));
        if (marker.find() && !isRestore) {
            body.put("parent", marker.group(1));
        }
        body.put("text", marker.replaceAll(""));
        Optional.ofNullable(confirm).ifPresent(seconds -> body.put("confirm-sec", seconds));
        JsonNode preview = node().post("revisions?dry-run=true", body);
        RevisionResultView result = ViewReader.read(preview, RevisionResultView.class);
        boolean hasChanges = result.changed();
        List<String> warnings = isRestore ? missingListWarnings(text, name) : List.of();
        warnings.forEach(warning -> note("warning: " + warning));
        if (dryRun || !hasChanges || !(isJson() && yes)) {
            showResult(withWarnings(preview, warnings));
        }
        if (dryRun || !hasChanges) {
            return !hasChanges;
        }
        String noTerminal =
                "nothing has changed: there is no terminal to confirm on; --yes applies without confirmation";
        if (!yes && !isConfirmed("Apply this?", noTerminal)) {
            out().println("nothing has changed");
            return false;
        }
        if (!result.parent().isEmpty()) {
            body.put("parent", result.parent());
        }
        show(withWarnings(node().post("revisions", body), warnings), Done.class, view -> out().println(view.message()));
        return true;
    }

    /**
     * Returns a warning for each access list that is missing from a backup. Older versions did not back up lists, so
     * this is not an error.
     */
    private List<String> missingListWarnings(String backup, String name) {
        List<Path> missing = Failures.ofConfig(() -> StoredList.missingIn(backup, name));
        List<String> loaded = missing.isEmpty()
                ? List.of()
                : node().get("config", AccessListsView.class).files();
        return missing.stream()
                .map(file -> name + " has no ';; weir-list' line with the contents of " + file + ", so "
                        + (loaded.contains(file.toString())
                                ? "the running list stays in use; 'weir reload' reads the file again"
                                : "the list is read from that file on this node"))
                .toList();
    }

    private static JsonNode withWarnings(JsonNode response, List<String> warnings) {
        if (!warnings.isEmpty() && response instanceof ObjectNode object) {
            warnings.forEach(object.putArray("warnings")::add);
        }
        return response;
    }
}
