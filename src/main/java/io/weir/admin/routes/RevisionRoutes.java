// SPDX-License-Identifier: Apache-2.0
package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.History;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.Revision.Header;
import io.weir.cluster.revision.Revisions;
import io.weir.model.AdminApi;
import io.weir.model.Change;
import io.weir.model.MappedList;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** The admin API's HTTP routes for configuration revisions, and for configuration differences between nodes. */
public record RevisionRoutes(ManagedNode node) {

    static final String DRY_RUN = "dry-run";
    public static final int MAX_CONFIRM_SEC = 86_400;

    /**
     * One configuration revision.
     *
     * @param state "running", "refused", "earlier", "lost" (discarded in a conflict, and needs an operator's attention)
     *     or "aside" (any other discarded revision)
     */
    public record RevisionView(
            int number, String id, String parent, String author, String node, long timeMs, String note, String state) {}

    /** @param confirmSec the seconds left to confirm the newest revision before it is rolled back automatically */
    public record HistoryView(List<RevisionView> revisions, Optional<Long> confirmSec) {}

    /** @param lists the allow and deny lists, encoded as EDN comments so that a backup file can include them */
    public record RevisionTextView(String id, String text, String lists) {}

    public record RevisionResultView(
            boolean success,
            String message,
            String parent,
            boolean changed,
            List<Change> changes,
            List<String> effects) {}

    /**
     * @param peers the configuration differences between this node and each peer, by peer name
     * @param unknown the live peers that are too old to report their configuration
     * @param unsaved the differences between the running configuration and this node's configuration file
     */
    public record DifferencesView(Map<String, List<Change>> peers, List<String> unknown, List<Change> unsaved) {}

    public record InvitationView(String command) {}

    List<Route> routes() {
        return List.of(
                Route.get("revisions", "List the revisions, newest first").returns(HistoryView.class, _ -> history()),
                Route.get("revisions/{revision}", "Get the text of a revision")
                        .needs(Route.Access.CLIENTS)
                        .pathParameter("revision", "the revision's number or id, or current")
                        .returns(RevisionTextView.class, this::text),
                withDryRun("revisions", "Validate a configuration on all live nodes, and apply it on all or none")
                        .takes("RevisionRequest")
                        .returns(RevisionResultView.class, this::apply),
                withDryRun("revisions/rollback", "Restore an earlier revision as a new revision")
                        .query("to", "the revision's number or id; default: the latest with a different text")
                        .returns(RevisionResultView.class, request -> {
                            request.reserve().forReload();
                            return toView(request, of(node).rollback(request.query("to"), request.flag(DRY_RUN)));
                        }),
                Route.post("revisions/confirm", "Cancel the automatic rollback, or clear the alarm after a split")
                        .returns(RevisionResultView.class, request -> toView(request, of(node).confirm())),
                Route.get("cluster/diff", "Compare the running configuration with the peers and the file")
                        .returns(DifferencesView.class, this::differences),
                Route.post("cluster/invite", "Let one new node fetch the keyring within ten minutes")
                        .returns(InvitationView.class, _ -> invite()));
    }

    static Route withDryRun(String path, String summary) {
        return Route.post(path, summary).query(DRY_RUN, "only report what would change", boolean.class);
    }

    static Revisions of(ManagedNode node) {
        String message = "this node has no revisions: change its file and run 'weir reload', or write :revisions true"
                + " under :settings and restart it";
        return node.configurations().revisions().orElseThrow(() -> new HttpError(409, "no-revisions", message));
    }

    static RevisionResultView toView(Request request, Revisions.Result result) {
        request.setLogSubject(result.message());
        return new RevisionResultView(
                true, result.message(), result.parent(), result.isNew(), result.changes(), result.effects());
    }

    private HistoryView history() {
        Agreement.View view = of(node).view();
        History history = view.history();
        Map<String, String> states = new HashMap<>();
        history.ancestry().forEach(header -> states.put(header.id(), "earlier"));
        history.lost().forEach(header -> states.put(header.id(), "lost"));
        view.refusal().ifPresent(refusal -> states.put(refusal.id(), "refused"));
        states.put(view.running(), "running");
        return new HistoryView(
                MappedList.of(history.newestFirst(), header -> view(header, states.getOrDefault(header.id(), "aside"))),
                of(node).secondsLeft());
    }

    static Optional<RevisionView> running(ManagedNode node) {
        Optional<Agreement.View> agreement = node.configurations().revisions().map(Revisions::view);
        return agreement.flatMap(view -> view.history().get(view.running())).map(header -> view(header, "running"));
    }

    private static RevisionView view(Header header, String state) {
        Revision.Origin origin = header.origin();
        return new RevisionView(
                header.number(),
                header.id(),
                header.parent(),
                origin.author(),
                origin.node(),
                origin.timeMs(),
                origin.note(),
                state);
    }

    private RevisionTextView text(Request request) {
        Revision revision =
                of(node).read(Optional.of(request.path("revision")).filter(name -> !name.equals("current")));
        Revisions.Parts parts = of(node).partsOf(revision);
        return new RevisionTextView(revision.id(), parts.text(), parts.lists());
    }

    private RevisionResultView apply(Request request) {
        Fields fields = new Fields(request.body(Request.MAX_REVISION_BYTES));
        Revisions.Draft draft = new Revisions.Draft(
                fields.text("name", "write a name for errors and the history").orElse("the text"),
                fields.requiredText("text", "write a configuration in EDN"),
                fields.text("parent", "write the number or id of a revision"),
                fields.integer("confirm-sec", 1, MAX_CONFIRM_SEC).orElse(0L).intValue());
        fields.close();
        request.reserve().forReload();
        return toView(request, of(node).apply(draft, request.flag(DRY_RUN)));
    }

    private DifferencesView differences(Request request) {
        request.reserve().forAllTargets();
        Map<String, List<Change>> peers = new TreeMap<>();
        List<String> unknown = new ArrayList<>();
        ManagedNode.Configurations configurations = node.configurations();
        configurations.diffToPeers().forEach((name, changes) -> {
            changes.ifPresentOrElse(known -> peers.put(name, known), () -> unknown.add(name));
        });
        return new DifferencesView(peers, unknown, configurations.diffToFile().orElse(List.of()));
    }

    /**
     * Invites a new node. An invitation reveals the cluster's keys, so the admin API must be protected by an API key.
     */
    private InvitationView invite() {
        // Invitations require the setting :revisions. This call throws if it is off.
        of(node);
        AdminApi api = node.settings().control().adminApi();
        if (api.apiKey().isEmpty() && api.apiKeyFile().isEmpty()) {
            throw HttpError.notNow(
                    "an invitation reveals the cluster's key: set an :api-key-file under :admin-api first");
        }
        return new InvitationView("weir setup " + node.configurations().invite());
    }
}
