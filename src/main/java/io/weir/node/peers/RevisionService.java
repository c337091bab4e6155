// SPDX-License-Identifier: Apache-2.0
package io.weir.node.peers;

import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.Author;
import io.weir.cluster.revision.ConfigFrame;
import io.weir.cluster.revision.Effects;
import io.weir.cluster.revision.History;
import io.weir.cluster.revision.LocalRevisions;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.Revision.Header;
import io.weir.cluster.revision.Revision.Origin;
import io.weir.cluster.revision.RevisionFiles;
import io.weir.cluster.revision.Revisions;
import io.weir.config.Changes;
import io.weir.config.StoredList;
import io.weir.engine.RefusedException;
import io.weir.engine.RefusedException.Reason;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.NodeId;
import io.weir.model.Plural;
import io.weir.probe.NameResolver.Result;
import java.util.List;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Stores each configuration change as a numbered revision, which {@link Agreement} distributes to the peers. */
public final class RevisionService implements Revisions, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(RevisionService.class);
    private static final long STEP_MS = 100;

    private static final String AUTO_ROLLBACK_AUTHOR = "(weir)";

    private final RevisionRunner runner;
    private final Agreement agreement;
    private final LocalRevisions replica;
    private final RevisionFiles files;
    private final ScheduledExecutorService executor = Executors.newSingleThreadScheduledExecutor(
            Thread.ofPlatform().name("weir-revisions").daemon().factory());

    /** Lets this node propose only one revision at a time, because concurrent proposals would conflict. */
    private final ReentrantLock proposalLock = new ReentrantLock(true);

    private volatile Agreement.View view;

    RevisionService(StoredRevisions initial, RevisionRunner runner, Agreement.Peers peers) {
        this.runner = runner;
        this.files = initial.files();
        this.replica = new LocalRevisions(
                files, runner, initial.revision().map(Revision::id).orElse(""), now(), System.currentTimeMillis());
        this.agreement = new Agreement(replica, peers);
        this.view = agreement.view();
        var _ = executor.scheduleWithFixedDelay(
                () -> runStep(() -> agreement.tick(now())), 0, STEP_MS, TimeUnit.MILLISECONDS);
    }

    private static long now() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    void onFrame(NodeId from, ConfigFrame frame) {
        try {
            executor.execute(() -> runStep(() -> agreement.onFrame(from, frame, now())));
        } catch (RejectedExecutionException closed) {
            LOG.debug("ignored a frame from {} after shutdown", from);
        }
    }

    private synchronized void runStep(Runnable step) {
        try {
            step.run();
            view = agreement.view();
        } catch (RuntimeException e) {
            LOG.error("processing of revisions failed and is retried", e);
        }
    }

    @Override
    public Agreement.View view() {
        return view;
    }

    @Override
    public Optional<Long> secondsLeft() {
        return view.deadline().map(end -> Math.ceilDiv(Math.max(0, end - now()), 1000));
    }

    @Override
    public synchronized Revision read(Optional<String> name) {
        Header header = view.history()
                .find(name.orElse(view.running()))
                .orElseThrow(() -> refused("there is no revision " + name.orElse("yet") + ": see 'weir history'"));
        return replica.read(header.id())
                .orElseThrow(() -> refused(
                        "the file of revision " + header.number() + " is damaged: restart weir to fetch it again"));
    }

    @Override
    public Parts partsOf(Revision revision) {
        return new Parts(
                StoredList.strip(revision.text()),
                StoredList.embed("", StoredList.extract(revision.text(), "").values()));
    }

    @Override
    public Result apply(Draft draft, boolean isDryRun) {
        return propose(isDryRun, () -> {
            requireConfirmed();
            History history = view.history();
            Optional<Header> head = history.head();
            Optional<String> parent = draft.parent().filter(name -> !name.isEmpty() || head.isPresent());
            if (parent.isPresent()
                    && (head.isEmpty() || !history.find(parent.get()).equals(head))) {
                throw refused(
                        draft.name() + " was made from an earlier revision than "
                                + head.map(Header::number).orElse(0)
                                + ": see 'weir history', and make the change again; 'weir apply --restore' replaces the later changes");
            }
            if (draft.confirmSeconds() > 0) {
                if (head.isEmpty()) {
                    throw refused("the first revision has no predecessor to roll back to: omit --confirm");
                }
                read(head.map(Header::id)); // fail early if the revision to roll back to is unreadable
            }
            RevisionRunner.Built built = runner.build(
                    draft.text(), draft.name(), head.map(Header::id).flatMap(replica::read));
            String note = draft.name() + ": " + summary(built.desired());
            return new Request(built.text(), built.desired(), note, draft.confirmSeconds(), false);
        });
    }

    @Override
    public Result rollback(Optional<String> name, boolean isDryRun) {
        return rollback(name, isDryRun, 0);
    }

    private Result rollback(Optional<String> name, boolean isDryRun, int confirmSeconds) {
        return propose(isDryRun, () -> {
            Revision earlier =
                    read(name.or(() -> Optional.of(defaultRollbackTarget().id())));
            String label = "revision " + earlier.header().number();
            Desired desired = runner.read(earlier.text(), label);
            boolean resolvesFork = view.history().lost().contains(earlier.header());
            return new Request(earlier.text(), desired, "back to " + label, confirmSeconds, resolvesFork);
        });
    }

    private Header defaultRollbackTarget() {
        List<Header> chain = view.history().chain();
        if (!chain.isEmpty()
                && (chain.getFirst().isAutomatic()
                        || chain.getFirst().origin().author().equals(AUTO_ROLLBACK_AUTHOR))) {
            throw refused("the last change was already rolled back: to go further, name a revision of 'weir history'");
        }
        return chain.stream()
                .filter(header -> !header.textHash().equals(chain.getFirst().textHash()))
                .findFirst()
                .orElseThrow(() -> refused("there is no earlier revision to go back to"));
    }

    private String summary(Desired next) {
        List<Change> changes = Changes.between(runner.active(), next);
        return changes.size() == 1 ? changes.getFirst().line() : Plural.of(changes.size(), "change");
    }

    @Override
    public Result confirm() {
        return propose(false, () -> {
            Optional<Header> head = view.history().head();
            if (view.deadline().isEmpty() && view.history().lost().isEmpty()) {
                String detail = head.filter(Header::isAutomatic)
                        .map(rollback -> " any more: " + rollback.origin().note() + " in time")
                        .orElse("");
                throw refused("no revision is waiting for confirmation" + detail);
            }
            Revision newest = read(head.map(Header::id));
            String note = "revision " + newest.header().number() + " is confirmed";
            return new Request(newest.text(), runner.active(), note, 0, true);
        });
    }

    @Override
    public Result change(UnaryOperator<Desired> change) {
        return propose(false, () -> {
            requireChangeable();
            Desired desired = change.apply(runner.active());
            return new Request(runner.patchText(desired), desired, summary(desired), 0, false);
        });
    }

    private void requireChangeable() {
        requireConfirmed();
        if (!view.running().equals(view.history().head().map(Header::id).orElse(""))) {
            throw refused(
                    "this node does not run the newest revision: make the change on another one, or see 'weir status'");
        }
    }

    private void requireConfirmed() {
        secondsLeft().ifPresent(seconds -> {
            throw refused("revision " + view.history().head().orElseThrow().number() + " is rolled back in " + seconds
                    + " s: run 'weir confirm' or 'weir rollback' first");
        });
    }

    /** @param resolvesFork true if this request settles a configuration conflict between nodes */
    private record Request(String text, Desired desired, String note, int confirmSeconds, boolean resolvesFork) {}

    private Result propose(boolean isDryRun, Supplier<Request> requestSupplier) {
        proposalLock.lock();
        try {
            Desired before;
            Request request;
            CompletableFuture<Agreement.Outcome> outcome;
            synchronized (this) {
                before = runner.active();
                request = requestSupplier.get();
                Revision revision = revision(request);
                RevisionRunner.requireSendable(revision);
                Optional<String> content = view.history().head().map(Header::textHash);
                if (!request.resolvesFork()
                        && content.equals(Optional.of(revision.header().textHash()))) {
                    return new Result("nothing has changed", revision.header().parent(), List.of(), List.of(), false);
                }
                outcome = agreement.propose(revision, isDryRun, now());
                view = agreement.view();
            }
            return result(await(outcome), before, request, isDryRun);
        } finally {
            proposalLock.unlock();
        }
    }

    private Revision revision(Request request) {
        History history = view.history();
        Origin origin = new Origin(Author.current(), runner.nodeName, System.currentTimeMillis(), request.note());
        List<String> resolved =
                request.resolvesFork() ? history.lost().stream().map(Header::id).toList() : List.of();
        return Revision.of(history.head(), origin, request.confirmSeconds(), resolved, request.text());
    }

    private Agreement.Outcome await(CompletableFuture<Agreement.Outcome> outcome) {
        try {
            Agreement.Outcome result = outcome.get(1, TimeUnit.MINUTES);
            runStep(() -> {}); // refresh the cached view, so that the caller sees the new revision
            return result;
        } catch (ExecutionException e) {
            throw e.getCause() instanceof RefusedException refused ? refused : new IllegalStateException(e);
        } catch (TimeoutException | InterruptedException stopped) {
            throw new RefusedException(
                    Reason.CLOSED, "the node has stopped before the change was on all nodes: see 'weir history'");
        }
    }

    private Result result(Agreement.Outcome outcome, Desired before, Request request, boolean isDryRun) {
        Header revision = outcome.revision();
        if (!outcome.failures().isEmpty() && !revision.origin().author().equals(AUTO_ROLLBACK_AUTHOR)) {
            view.history()
                    .get(revision.parent())
                    .filter(parent -> !parent.textHash().equals(revision.textHash()))
                    .ifPresent(parent -> revert(revision, parent, String.join("; ", outcome.failures())));
        }
        String nodes = Plural.of(
                outcome.nodes() - outcome.timedOut().size() - outcome.failures().size(), "node");
        StringJoiner report = new StringJoiner("; ").add("revision " + revision.number() + " is active on " + nodes);
        outcome.timedOut().forEach(peer -> report.add(peer + " has not answered"));
        outcome.failures().forEach(failure -> report.add("it has failed on " + failure));
        if (revision.confirmSeconds() > 0) {
            report.add("it is rolled back in " + revision.confirmSeconds() + " s unless you run 'weir confirm'");
        }
        String message = isDryRun ? nodes + " can run it" : report.toString();
        if (!outcome.failures().isEmpty()) {
            throw refused(message);
        }
        List<Change> changes = Changes.between(before, request.desired());
        var effects = Effects.between(before, request.desired(), outcome.stranded());
        return new Result(message, revision.parent(), changes, effects, true);
    }

    /** Rolls all nodes back to the previous revision. Always throws, to report the original failure. */
    private void revert(Header failed, Header parent, String failures) {
        try {
            Author.as(AUTO_ROLLBACK_AUTHOR, () -> rollback(Optional.of(parent.id()), false, parent.confirmSeconds()));
        } catch (RefusedException failure) {
            throw refused("revision " + failed.number() + " has failed on " + failures
                    + ", and reverting it has failed too: " + failure.getMessage());
        }
        throw refused("revision " + failed.number() + " was reverted, because it failed on " + failures);
    }

    /** @throws io.weir.config.ConfigException if one of this node's access list files has errors */
    public synchronized ListUpdate readLists() {
        return runner.readLists();
    }

    /** Builds a configuration from the local settings, the running revision and any changed allow or deny lists. */
    public synchronized Desired withRevision(Desired local, ListUpdate lists) {
        return lists.changed().isEmpty()
                ? runner.withRevision(local)
                : runner.read(runner.withLists(lists.changed()), "the running revision", local.settings());
    }

    public Result replaceLists(ListUpdate lists) {
        return propose(false, () -> {
            requireChangeable();
            String text = runner.withLists(lists.changed());
            return new Request(text, runner.read(text, "the running revision"), lists.summary(), 0, false);
        });
    }

    public Optional<String> storageError() {
        return files.storageError();
    }

    /** Applies only the node-specific settings of a configuration. */
    public synchronized void replaceLocal(Desired local) {
        runner.applyLocal(local);
    }

    public Optional<String> vipBlocker() {
        Agreement.View current = view;
        return current.running().isEmpty()
                ? Optional.of("this node has no revision yet: it waits for a peer, or for 'weir apply'")
                : current.refusal()
                        .filter(_ -> current.hasFitPeer())
                        .map(refusal -> "a peer runs a revision that this node cannot run: " + refusal.text());
    }

    private static RefusedException refused(String message) {
        return new RefusedException(Reason.NOT_NOW, message);
    }

    @Override
    public void close() {
        executor.close();
    }
}
