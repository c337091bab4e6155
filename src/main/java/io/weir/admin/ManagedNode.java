package io.weir.admin;

import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Stats;
import io.weir.cluster.revision.Revisions;
import io.weir.config.FilePaths;
import io.weir.engine.Downtime;
import io.weir.engine.Notice;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.BgpStatus;
import io.weir.model.Change;
import io.weir.model.IpAddress;
import io.weir.model.MappedList;
import io.weir.model.NodeId;
import io.weir.model.Outage;
import io.weir.model.ProxyTarget;
import io.weir.model.Settings;
import io.weir.model.SourceRoute.Source;
import io.weir.model.SourceUse;
import io.weir.model.Subscription;
import io.weir.model.Target;
import io.weir.policy.VipRole;
import io.weir.stats.TargetLoads;
import io.weir.stats.diagnosis.Diagnosis;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The parts of the node that the admin API can read or change.
 *
 * @param notices creates a subscription to target, VIP and peer events, with the given queue size
 * @param reload reloads the configuration file; empty if the node has no such file
 * @param vips the node's role in each VRRP instance
 * @param peerRoles the VRRP roles that a peer reports
 * @param hostProblems host settings that block traffic, one line each; slow to compute
 * @param sources the source addresses that targets see
 * @param pendingChecks a status message if the node is still waiting for its first health checks
 */
public record ManagedNode(
        Operations operations,
        Weights weights,
        Connections connections,
        Rebalances rebalances,
        Persistence persistence,
        TargetLoads load,
        Function<ProxyTarget, Downtime> downtime,
        Stats stats,
        Diagnosis diagnosis,
        Cluster cluster,
        IntFunction<Subscription<Notice>> notices,
        Optional<Reload> reload,
        Configurations configurations,
        Supplier<Map<String, VipRole>> vips,
        Function<NodeId, List<String>> peerRoles,
        Supplier<BgpStatus> bgp,
        Standby standby,
        Supplier<List<String>> hostProblems,
        Supplier<List<SourceUse>> sources,
        Supplier<List<Outage.Ongoing>> problems,
        Supplier<Optional<String>> pendingChecks,
        Predicate<IpAddress> isLocalAddress,
        RefusedCalls refused,
        String version) {

    public Settings settings() {
        return operations.status().settings().orElse(Settings.DEFAULT);
    }

    /** Finds a proxy, or throws. Call this before parsing the request body, so an unknown proxy is reported first. */
    public ProxyStatus proxy(String name) {
        return operations.proxies().find(name).orElseThrow(() -> RefusedException.unknownProxy(name));
    }

    /**
     * Throws if a target's {@code :file} path is not already in the running configuration. This keeps API callers from
     * making the node read arbitrary files.
     */
    public void requireKnownFiles(Stream<Target> targets) {
        FilePaths.newTargetFile(MappedList.of(operations.proxies().list(), ProxyStatus::proxy), targets, settings())
                .ifPresent(error -> {
                    throw HttpError.invalid("", error);
                });
    }

    /** Changes one target's weight atomically, so that concurrent changes to other targets are not lost. */
    @FunctionalInterface
    public interface Weights {
        /** {@code source} or {@code hostname} selects a route. If both are empty, the default group is changed. */
        void set(String proxy, Optional<Source> source, Optional<String> hostname, String target, int weight);
    }

    /** Takes the node out of service, or returns it to service. A node in standby holds no VIP, even after a reboot. */
    public interface Standby {

        boolean isOn();

        /** True if the node could not save its standby state. A reboot would then put the node back in service. */
        boolean endsWithReboot();

        /**
         * Enters standby: waits until other nodes can take over the connections, then hands the VIPs over.
         *
         * @param force whether to hand over without waiting
         * @return empty if the VIPs have left this node; otherwise a warning that explains why traffic may still arrive
         * @throws io.weir.engine.RefusedException with NOT_NOW if no other node can take over
         */
        Optional<String> begin(boolean force);

        void end();
    }

    /** Replaces the whole running configuration. A call that throws {@link HttpError} leaves it unchanged. */
    public interface Reload {

        ReloadView fromFile(boolean dryRun);

        /**
         * Applies a configuration that a caller sent as JSON. The configuration stays in force until the next reload.
         */
        ReloadView fromJson(Object tree, boolean dryRun);
    }

    public interface Configurations {

        /** Empty unless {@code :revisions} is enabled. */
        Optional<? extends Revisions> revisions();

        /** Compares this node's configuration with each peer's. The Optional is empty if the peer does not respond. */
        Map<String, Optional<List<Change>>> diffToPeers();

        /** Compares the running configuration with the file. Empty if the node is not configured from a file. */
        Optional<List<Change>> diffToFile();

        /** Creates an invitation for one new node to join the cluster. Returns the options for {@code weir setup}. */
        String invite();
    }

    public record ReloadView(boolean success, String message, List<Change> changes) {}
}
