package io.weir.node.reload;

import io.weir.admin.metrics.ReloadCounts;
import io.weir.admin.metrics.ReloadCounts.Result;
import io.weir.api.Operations;
import io.weir.config.Changes;
import io.weir.config.ConfigException;
import io.weir.config.ConfigText;
import io.weir.config.ErrorRanking;
import io.weir.config.TargetFile;
import io.weir.engine.DataplaneException;
import io.weir.engine.RefusedException;
import io.weir.model.Change;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.Plural;
import io.weir.model.Proxy;
import io.weir.model.Settings;
import io.weir.node.peers.ClusterService.ClusterReload;
import io.weir.node.reload.ConfigSource.Proposal;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Applies a new configuration to a running node. Reloads are atomic, and run one at a time. The configuration comes
 * from the file or from a caller of the admin API.
 *
 * <p>A reload replaces the whole configuration, so earlier edits through the API are lost. It keeps runtime state:
 * drains, forced health, forced circuit breakers and detached interfaces.
 */
public final class Reload {

    private static final Logger LOG = LoggerFactory.getLogger(Reload.class);

    private static final int MAX_LISTED = 50;

    private final Operations operations;
    private final UnaryOperator<Set<String>> unresolved;
    private final Function<Cluster, ClusterReload> prepareCluster;
    private final ManagementServers servers;
    private final ReloadCounts counts;
    private final ReloadRecord record;
    private final Runnable afterReload;
    private final UnsavedChanges unsaved = new UnsavedChanges();

    /**
     * @param unresolved a function that takes host names, and returns those without a known address
     * @param prepareCluster a function that rereads the keyring and prepares the new cluster settings
     * @param afterReload a callback that runs after each reload, before the result is published; it must not throw
     */
    public Reload(
            Operations operations,
            UnaryOperator<Set<String>> unresolved,
            Function<Cluster, ClusterReload> prepareCluster,
            ManagementServers servers,
            ReloadCounts counts,
            ReloadRecord record,
            Runnable afterReload) {
        this.operations = operations;
        this.unresolved = unresolved;
        this.prepareCluster = prepareCluster;
        this.servers = servers;
        this.counts = counts;
        this.record = record;
        this.afterReload = afterReload;
    }

    /**
     * Applies the configuration, and reports the result in the log and in the {@link ReloadRecord}.
     *
     * @param trigger the reason for the reload, for the log
     * @return the changes that were applied
     * @throws ConfigException with all errors in the configuration
     * @throws RefusedException if the configuration conflicts with the current state
     * @throws DataplaneException if the data path refused the change; the previous configuration is then restored
     * @throws IllegalStateException if a port or a file cannot be used
     */
    public List<Change> run(String trigger, Supplier<Proposal> loader) {
        return run(trigger, loader, counts::failed);
    }

    /**
     * Applies a configuration that was sent to the admin API. A failure does not raise the {@code reload_failed} alert,
     * because the API caller gets the error and the configuration file is not at fault.
     */
    List<Change> runFromApi(Supplier<Proposal> loader) {
        return run("sent to the admin API", loader, (result, _) -> counts.failedForCaller(result));
    }

    private synchronized List<Change> run(
            String trigger, Supplier<Proposal> loader, BiConsumer<Result, List<String>> onFailure) {
        record.begin();
        // Use one executor per reload, so that no background task outlives a failed reload and holds on to memory.
        try (ExecutorService executor = Executors.newSingleThreadExecutor(
                Thread.ofPlatform().name("weir-reload-description").daemon().factory())) {
            Proposal proposal = loader.get();
            unsaved.setReloading(true);
            Desired running = running();
            requireNoRestart(proposal, running);
            if (proposal.installer().isEmpty()) {
                requireNewHostsResolve(proposal, running);
            }
            // Diff and format the configuration in the background, because that can take as long as applying it.
            var differences =
                    CompletableFuture.supplyAsync(() -> Changes.between(running, proposal.desired()), executor);
            var text = CompletableFuture.supplyAsync(() -> ConfigText.compact(proposal.desired()), executor);
            var warnings = CompletableFuture.supplyAsync(proposal.file()::warnings, executor);
            Optional<Change> keyring = apply(proposal);
            List<Change> changes =
                    Stream.concat(differences.join().stream(), keyring.stream()).toList();
            record.recordConfiguration(text.join());
            proposal.file().path().ifPresent(_ -> {
                unsaved.setBaseline(proposal.desired());
                record.recordNodeFile(proposal.file().desired());
            });
            reportSuccess(trigger, changes);
            warnings.join().forEach(LOG::warn); // logged last, because collecting the warnings may be slow
            return changes;
        } catch (ConfigException | RefusedException e) {
            reportFailure(onFailure, Result.REFUSED, trigger, e);
            throw e;
        } catch (RuntimeException e) {
            reportFailure(onFailure, Result.FAILED, trigger, e);
            throw e;
        }
    }

    private void reportSuccess(String trigger, List<Change> changes) {
        unsaved.setReloading(false);
        Result result = changes.isEmpty() ? Result.UNCHANGED : Result.APPLIED;
        counts.succeeded(result, System.currentTimeMillis() / 1e3);
        afterReload.run();
        record.succeed(result, changes);
        LOG.info("reload ({}): {}", trigger, summary(changes));
        changes.stream().limit(MAX_LISTED).forEach(change -> LOG.info("  {}", change.detailedLine()));
        if (changes.size() > MAX_LISTED) {
            LOG.info("  and {} more", changes.size() - MAX_LISTED);
        }
    }

    private void reportFailure(
            BiConsumer<Result, List<String>> onFailure, Result result, String trigger, RuntimeException cause) {
        List<String> reasons = cause instanceof ConfigException invalid
                ? invalid.lines()
                : List.of(String.valueOf(cause.getMessage()));
        unsaved.setReloading(false);
        onFailure.accept(result, cause instanceof ConfigException invalid ? ErrorRanking.of(invalid) : reasons);
        afterReload.run();
        record.fail(result, reasons);
        LOG.error("reload ({}): {}; the previous configuration stays in effect", trigger, result.label());
        reasons.forEach(line -> LOG.error("  {}", line));
    }

    public UnsavedChanges unsaved() {
        return unsaved;
    }

    /** Returns the changes that a reload would make, without testing whether they can be applied. */
    public List<Change> preview(Proposal proposal) {
        return Changes.between(running(), proposal.desired());
    }

    /** Applies the configuration. Returns the change of the cluster's keyring, if there is one. */
    private Optional<Change> apply(Proposal proposal) {
        ControlPlane control = proposal.desired().settings().control();
        ClusterReload cluster = prepareCluster.apply(control.cluster());
        ManagementServers.PreparedChange listeners = servers.prepare(control);
        try {
            proposal.installer().orElse(operations::replace).accept(proposal.desired());
        } catch (RuntimeException e) {
            listeners.undo().run();
            throw e;
        }
        listeners.commit().run();
        cluster.apply().run();
        return cluster.change();
    }

    /** Returns the changes that need a restart. Skips the proxies, which never need one and are slow to compare. */
    static Stream<Change> restartChanges(Settings before, Settings after) {
        return Changes.between(before, after).stream().filter(Change::needsRestart);
    }

    Desired running() {
        return operations.status().desired().orElseThrow(() -> new IllegalStateException("nothing is configured yet"));
    }

    private static void requireNoRestart(Proposal proposal, Desired running) {
        Map<String, String> errors = new LinkedHashMap<>();
        restartChanges(running.settings(), proposal.desired().settings())
                .forEach(change -> errors.put(
                        change.path(),
                        "cannot change while weir runs, from " + change.before().orElse("none") + " to "
                                + change.after().orElse("none") + ": restart weir, or undo the change"));
        proposal.requireNoErrors(errors);
    }

    private void requireNewHostsResolve(Proposal proposal, Desired running) {
        Set<String> newHosts = new HashSet<>();
        proposal.desired().proxies().stream().flatMap(Proxy::requiredHosts).forEach(newHosts::add);
        if (newHosts.isEmpty()) {
            return;
        }
        running.proxies().stream().flatMap(Proxy::requiredHosts).forEach(newHosts::remove);
        Set<String> unknown = unresolved.apply(newHosts);
        Map<String, String> errors = new LinkedHashMap<>();
        proposal.file().hosts().forEach((path, host) -> {
            if (unknown.contains(host)) {
                errors.put(path, TargetFile.unresolvedError(host));
            }
        });
        proposal.requireNoErrors(errors);
    }

    static String summary(List<Change> changes) {
        return changes.isEmpty() ? "nothing has changed" : Plural.of(changes.size(), "change");
    }

    /**
     * Tracks changes that were made through the API but not saved to the configuration file. A reload or restart would
     * undo them. If {@code :revisions} is on, every change is saved, so nothing is tracked.
     */
    public final class UnsavedChanges {

        private Optional<Desired> file = Optional.empty();
        private Optional<Desired> compared = Optional.empty();
        private List<Change> changes = List.of();
        private boolean isReloading;

        public synchronized void setBaseline(Desired desired) {
            file = Optional.of(desired).filter(_ -> !desired.settings().revisions());
            compared = Optional.empty();
        }

        /** Marks the start or end of a reload. This keeps the reload's changes from being reported as API changes. */
        synchronized void setReloading(boolean value) {
            isReloading = value;
        }

        /**
         * Returns the differences between the running configuration and the configuration file. Returns empty if the
         * node has no such file, or gets its configuration from the cluster (as revisions).
         */
        public synchronized Optional<List<Change>> diffToFile() {
            Desired current = running();
            if (!isReloading && file.isPresent() && !compared.equals(Optional.of(current))) {
                changes = Changes.between(current, file.get());
                compared = Optional.of(current);
            }
            return file.map(_ -> changes);
        }

        public Optional<String> warning() {
            return diffToFile()
                    .filter(diff -> !diff.isEmpty())
                    .map(
                            diff -> "the node's file lacks " + Plural.of(diff.size(), "change")
                                    + " made through an API, which a reload or a restart would undo: 'weir cluster diff' shows the differences");
        }
    }
}
