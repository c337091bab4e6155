// SPDX-License-Identifier: Apache-2.0
package io.weir.node;

import io.weir.engine.facts.Event;
import io.weir.model.Desired;
import io.weir.model.Settings;
import io.weir.node.operations.EngineOperations;
import io.weir.node.peers.RevisionService;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * The operations that the Java API and the admin API call. With {@code :revisions true}, a configuration change is not
 * sent directly to the local engine, but becomes a new revision that all nodes of the cluster apply.
 */
final class NodeOperations extends EngineOperations {

    private final Optional<RevisionService> revisions;
    private final Consumer<Settings> applySettings;

    /** @param applySettings applies the settings that the engine does not handle */
    NodeOperations(EngineOperations local, Optional<RevisionService> revisions, Consumer<Settings> applySettings) {
        super(local);
        this.revisions = revisions;
        this.applySettings = applySettings;
    }

    @Override
    public void apply(Desired desired) {
        revisions.ifPresentOrElse(service -> submitRevision(service, desired), () -> super.apply(desired));
        applySettings.accept(desired.settings());
    }

    @Override
    public void replace(Desired desired) {
        revisions.ifPresentOrElse(service -> submitRevision(service, desired), () -> super.replace(desired));
        applySettings.accept(desired.settings());
    }

    private void submitRevision(RevisionService service, Desired desired) {
        service.change(_ -> dryRun(desired));
        if (!status().settings().equals(Optional.of(desired.settings()))) {
            service.replaceLocal(desired);
        }
    }

    /** Applies the per-node settings from a reloaded file. The cluster-wide configuration stays unchanged. */
    void replaceLocal(Desired desired) {
        revisions.orElseThrow().replaceLocal(desired);
        applySettings.accept(desired.settings());
    }

    @Override
    protected void submit(Event.NamesResolved names, Event.Command command) {
        revisions.ifPresentOrElse(
                service -> service.change(_ -> simulate(names, command)), () -> super.submit(names, command));
    }
}
