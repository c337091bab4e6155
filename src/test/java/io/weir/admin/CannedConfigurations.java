// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.cluster.revision.Agreement;
import io.weir.cluster.revision.Author;
import io.weir.cluster.revision.History;
import io.weir.cluster.revision.Revision;
import io.weir.cluster.revision.Revisions;
import io.weir.model.Change;
import io.weir.model.Desired;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/**
 * A fake store with one configuration revision. It records requested changes but does not apply them. It also reports a
 * peer that runs a different revision.
 */
public final class CannedConfigurations implements ManagedNode.Configurations, Revisions {

    private static final Revision FIRST_REVISION = Revision.of(
            Optional.empty(), new Revision.Origin("root", "lb-1", 1, "a file"), 0, List.of(), "{:proxies []}");
    private static final List<Change> CHANGES =
            List.of(new Change("proxies[web].listen.port", Optional.of("80"), Optional.of("81"), false));
    private static final Result RESULT = new Result(
            "revision 2 is active on 2 nodes",
            FIRST_REVISION.id(),
            CHANGES,
            List.of("web: the listener changes"),
            true);

    private final Supplier<Desired> runningConfig;
    public volatile Desired changedConfig;
    public volatile String author;
    public volatile Revision storedRevision = FIRST_REVISION;
    public volatile Draft appliedDraft;
    public volatile boolean peerDiffers;

    CannedConfigurations(Supplier<Desired> runningConfig) {
        this.runningConfig = runningConfig;
    }

    @Override
    public Optional<Revisions> revisions() {
        return Optional.of(this);
    }

    @Override
    public Map<String, Optional<List<Change>>> diffToPeers() {
        return Map.of("lb-2", Optional.of(peerDiffers ? CHANGES : List.of()), "lb-3", Optional.empty());
    }

    @Override
    public Optional<List<Change>> diffToFile() {
        return Optional.empty();
    }

    @Override
    public String invite() {
        return "--join 10.0.0.251 --token 00";
    }

    @Override
    public Agreement.View view() {
        return new Agreement.View(
                new History(Map.of(FIRST_REVISION.id(), FIRST_REVISION.header())),
                FIRST_REVISION.id(),
                Optional.empty(),
                Optional.empty(),
                Set.of(),
                Optional.empty(),
                false,
                false);
    }

    @Override
    public Optional<Long> secondsLeft() {
        return Optional.empty();
    }

    @Override
    public Revision read(Optional<String> name) {
        return storedRevision;
    }

    @Override
    public Result apply(Draft draft, boolean isDryRun) {
        appliedDraft = draft;
        return RESULT;
    }

    @Override
    public Result rollback(Optional<String> name, boolean isDryRun) {
        return RESULT;
    }

    @Override
    public Result confirm() {
        return RESULT;
    }

    @Override
    public Result change(UnaryOperator<Desired> change) {
        author = Author.current();
        changedConfig = change.apply(runningConfig.get());
        return RESULT;
    }

    @Override
    public Parts partsOf(Revision revision) {
        return new Parts(revision.text(), "");
    }
}
