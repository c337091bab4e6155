package io.weir.node;

import io.weir.admin.ManagedNode;
import io.weir.admin.ManagedNode.Configurations;
import io.weir.admin.metrics.MetricsServer;
import io.weir.admin.metrics.ReloadCounts.Result;
import io.weir.admin.server.AdminServer;
import io.weir.config.ConfigException;
import io.weir.config.StoredList;
import io.weir.engine.Scheduler;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.linux.files.LineFile;
import io.weir.model.Change;
import io.weir.model.Desired;
import io.weir.model.Outage;
import io.weir.model.Outage.Kind;
import io.weir.model.Settings;
import io.weir.node.host.HeapWatch;
import io.weir.node.host.HostAddresses;
import io.weir.node.host.HostProblems;
import io.weir.node.host.RuntimeFile;
import io.weir.node.host.SourceUses;
import io.weir.node.host.SystemdNotifier;
import io.weir.node.peers.ClusterService.ClusterReload;
import io.weir.node.peers.RevisionService;
import io.weir.node.peers.StoredClientLists;
import io.weir.node.rebalance.Rebalancer;
import io.weir.node.reload.AdminReload;
import io.weir.node.reload.ConfigSource;
import io.weir.node.reload.ConfigWatch;
import io.weir.node.reload.ManagementServers;
import io.weir.node.reload.Reload;
import io.weir.node.reload.ReloadRecord;
import io.weir.node.reload.ReloadRequests;
import io.weir.node.reload.RevisionMerger;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.UnaryOperator;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The process that {@code weir run} starts: a {@link Node} with reloads, the admin API and the metrics listener. */
public final class Daemon implements Configurations, AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(Daemon.class);

    /** The engine counts as hung if it stalls this long. The limit is high because busy CPUs delay BPF map updates. */
    private static final long ENGINE_STALL_MS = 20_000;

    private final Node node;
    private final ManagementServers servers;
    private final Reload reload;
    private final Optional<ConfigSource> source;
    private final ReloadRecord record;
    private final ReloadRequests requests;
    private final Optional<ConfigWatch> watch;
    private final VipReadiness readiness;
    private final Rebalancer rebalancer;
    private final Scheduler scheduler = new Scheduler();

    /** Empty until startup ends, because the notifier's constructor tells systemd that the node is ready. */
    private volatile Optional<SystemdNotifier> systemd = Optional.empty();

    /** @throws IllegalStateException if a port is in use; the node is then stopped and its setup is undone */
    public Daemon(Node node, RunRequest request) {
        Settings settings = request.desired().settings();
        this.node = node;

        // 7. Create the components of the daemon. Steps 1 to 6 are in the constructor of Node.
        this.readiness = new VipReadiness(node, settings.pinPath());
        this.rebalancer = new Rebalancer(new Rebalancer.NodeParts(
                node.engine,
                node.dataplane,
                node.dataplane.loads(),
                node.counts,
                this::role,
                node.dataplane::handovers));
        UnaryOperator<ConfigSource.Proposal> merger = revisions().isPresent()
                ? new RevisionMerger(revisions().get(), node.operations::replaceLocal, request.desired())
                : UnaryOperator.identity();
        this.source = request.file().map(file -> new ConfigSource(file, request.statistics(), merger));
        this.record = new ReloadRecord(ReloadRecord.of(settings.pinPath()));
        this.servers = new ManagementServers(
                admin -> AdminServer.start(admin, managedNode()),
                metrics -> MetricsServer.start(metrics, node.metrics()));
        this.reload = new Reload(
                node.operations,
                node.probes::unresolved,
                cluster ->
                        node.clusterService.map(peers -> peers.reload(cluster)).orElse(ClusterReload.NONE),
                servers,
                node.reloads(),
                record,
                this::afterReload);
        this.requests = new ReloadRequests(this::reload);
        this.watch = request.file().filter(_ -> request.watch()).map(file -> new ConfigWatch(file, this::onFileChange));
        source.ifPresent(_ -> reload.unsaved().setBaseline(request.desired()));

        // 8. Start the admin API and the metrics server.
        try {
            servers.start(settings.control());
        } catch (RuntimeException e) {
            node.undoStart();
            throw e;
        }
        node.confirmStart();

        // 9. Report readiness to keepalived, record the running configuration, and watch its file.
        readiness.start();
        HeapWatch.start(scheduler);
        record.recordConfiguration(configuration().orElseThrow());
        record.recordNodeFile(request.desired());
        saveClientListsForRestart();
        LineFile problemFile = RuntimeFile.CONFIG_PROBLEMS.of(settings.pinPath());
        node.outages.addSingle(Kind.CONFIG_UNSAVED, reload.unsaved()::warning);
        node.outages.afterPoll(outages -> recordConfigProblems(outages, problemFile));
        watch.ifPresent(ConfigWatch::start);
        source.filter(_ -> request.watch()).ifPresent(this::reloadIfChanged);
    }

    /**
     * Waits for the first health checks, then notifies systemd. Meanwhile, logs the host settings that block traffic.
     * Another thread may stop the node during the wait.
     */
    public void awaitReady() {
        Thread.ofVirtual()
                .name("weir-obstacles")
                .start(() -> HostProblems.atStart(node.status()).forEach(LOG::warn));
        node.probes.awaitFirstChecks();
        systemd = SystemdNotifier.ofThisProcess(
                () -> SystemdNotifier.summary(node.status()),
                () -> node.engine.now() - node.engine.lastRunMs() < ENGINE_STALL_MS);
    }

    private void saveClientListsForRestart() {
        configuration()
                .filter(desired -> source.isPresent() && !desired.settings().revisions())
                .ifPresent(desired -> StoredClientLists.of(desired.settings().pinPath())
                        .write(StoredList.usedBy(desired).values()));
    }

    static void recordConfigProblems(List<Outage> outages, LineFile file) {
        Set<Kind> kinds = EnumSet.range(Kind.CONFIG_DIFFERS, Kind.REVISION_FORK);
        kinds.addAll(List.of(Kind.DISCOVERY_FAILED, Kind.TARGETS_DIFFER, Kind.ADDRESS_HOOK_FAILED));
        List<String> lines = outages.stream()
                .filter(outage -> kinds.contains(outage.kind()))
                .map(Outage::text)
                .toList();
        if (lines.isEmpty()) {
            file.remove();
        } else {
            file.update(lines, "'weir doctor' will not show configuration problems");
        }
    }

    private void afterReload() {
        saveClientListsForRestart();
        node.outages.poll();
        systemd.ifPresent(SystemdNotifier::refresh);
    }

    private Rebalancer.NodeRole role() {
        int members = node.cluster().status().size();
        return new Rebalancer.NodeRole(node.vipRoles(), readiness.isOn(), members);
    }

    private void onFileChange() {
        requests.request("the file has changed");
    }

    /**
     * Reloads the configuration file if it was edited during startup. A change to an access list file alone does not
     * trigger this reload.
     */
    private void reloadIfChanged(ConfigSource config) {
        try {
            if (reload.preview(config.read()).stream()
                    .allMatch(change -> change.path().endsWith(".checksum"))) {
                return;
            }
        } catch (ConfigException e) {
            LOG.debug("the file has errors; the reload will report them", e);
        }
        onFileChange();
    }

    private ManagedNode managedNode() {
        return new ManagedNode(
                node.operations,
                node.operations::setWeight,
                node.connections(),
                rebalancer,
                node.persistence(),
                node.dataplane.loads(),
                node.engine::downtime,
                node.stats(),
                node.diagnosis,
                node.cluster(),
                node.engine::subscribe,
                source.map(config -> new AdminReload(reload, config)),
                this,
                node::vipRoles,
                node.sharedConfig::rolesOf,
                readiness::bgp,
                readiness,
                () -> HostProblems.of(node.status()),
                () -> SourceUses.of(node.status()),
                node.outages::all,
                node.probes::startupBlocker,
                HostAddresses::isLocalCaller,
                node.refusedCalls,
                Version.text());
    }

    @Override
    public Optional<RevisionService> revisions() {
        return node.sharedConfig.revisions();
    }

    @Override
    public Map<String, Optional<List<Change>>> diffToPeers() {
        return node.sharedConfig.differences();
    }

    @Override
    public Optional<List<Change>> diffToFile() {
        return reload.unsaved().diffToFile();
    }

    @Override
    public String invite() {
        return node.sharedConfig.invite(source.orElseThrow().file());
    }

    public Optional<Desired> configuration() {
        return node.status().desired();
    }

    private void reload(String trigger) {
        if (source.isEmpty()) {
            String message = "weir was started without a file: there is nothing to reload";
            record.begin();
            record.fail(Result.REFUSED, List.of(message));
            LOG.info("{}: {}", trigger, message);
            return;
        }
        try {
            reload.run(trigger, source.get()::read);
        } catch (RuntimeException e) {
            LOG.debug("the reload was refused", e);
        }
    }

    public List<String> attachments() {
        return node.operations.interfaces().list().stream()
                .map(Daemon::attachment)
                .toList();
    }

    private static String attachment(HookStatus hook) {
        String mode = hook.attached().map(Enum::name).orElse("not attached");
        return hook.interfaceName() + ": " + mode.toLowerCase(Locale.ROOT) + ", " + hook.why();
    }

    public void onHangup() {
        node.statistics.reopenAccessLog();
        requests.request("SIGHUP");
    }

    /** Stops the node. The data path keeps forwarding, unless the settings have {@code :on-stop :detach}. */
    @Override
    public void close() {
        systemd.ifPresent(SystemdNotifier::close);
        scheduler.close();
        watch.ifPresent(ConfigWatch::close);
        requests.close();
        rebalancer.close();
        servers.close();
        readiness.close();
        record.remove();
        node.close();
    }
}
