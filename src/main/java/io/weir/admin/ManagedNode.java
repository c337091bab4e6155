package io.weir.admin;

import io.weir.api.Cluster;
import io.weir.api.Connections;
import io.weir.api.Operations;
import io.weir.api.Persistence;
import io.weir.api.Stats;
import io.weir.engine.Notice;
import io.weir.engine.RefusedException;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.BgpStatus;
import io.weir.model.Change;
import io.weir.model.IpAddress;
import io.weir.model.Outage;
import io.weir.model.Settings;
import io.weir.model.SourceRoute.Source;
import io.weir.model.SourceUse;
import io.weir.model.Subscription;
import io.weir.policy.VipRole;
import io.weir.stats.TargetLoads;
import io.weir.stats.diagnosis.Diagnosis;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The parts of the node that the admin API can read or change.
 *
 * @param operations the Java API
 * @param weights changes the weight of one target
 * @param connections the connections in the flow table
 * @param persistence the stored client-to-server entries
 * @param load the open connections and limits of targets
 * @param stats connection statistics
 * @param diagnosis failed connections, explanations and traces
 * @param cluster the node's cluster
 * @param notices subscribes to changes of targets, VIPs and peers; its argument is the queue size
 * @param reload reloads the configuration; empty if the node has no configuration file
 * @param configurations revisions, and differences from the peers
 * @param vips the node's role in each VRRP instance
 * @param bgp the announced VIPs and the BGP sessions
 * @param standby takes the node out of service
 * @param obstacles host settings that block traffic, one line each; slow to compute
 * @param sources the source addresses that targets see
 * @param outages the current problems
 * @param firstChecks a message while a starting node waits for its first health checks; otherwise empty
 * @param isOwn tests whether an address belongs to this host
 * @param refused counts denied requests
 * @param version Weir's version
 */
public record ManagedNode(
        Operations operations,
        Weights weights,
        Connections connections,
        Persistence persistence,
        TargetLoads load,
        Stats stats,
        Diagnosis diagnosis,
        Cluster cluster,
        IntFunction<Subscription<Notice>> notices,
        Optional<Reload> reload,
        Configurations configurations,
        Supplier<Map<String, VipRole>> vips,
        Supplier<BgpStatus> bgp,
        Standby standby,
        Supplier<List<String>> obstacles,
        Supplier<List<SourceUse>> sources,
        Supplier<List<Outage.Ongoing>> outages,
        Supplier<Optional<String>> firstChecks,
        Predicate<IpAddress> isOwn,
        RefusedCalls refused,
        String version) {

    /** The current settings, whose defaults apply to new parts of the configuration. */
    public Settings settings() {
        return operations.status().settings().orElse(Settings.DEFAULT);
    }

    /** Finds a proxy or refuses the request. Handlers call this first, to report an unknown proxy before body errors. */
    public ProxyStatus proxy(String name) {
        return operations.proxies().find(name).orElseThrow(() -> RefusedException.unknownProxy(name));
    }

    /** Changes one weight atomically, so that concurrent changes to the group are preserved. */
    @FunctionalInterface
    public interface Weights {
        /** Sets a target's weight. Without {@code source} and {@code hostname}, changes the default group. */
        void set(String proxy, Optional<Source> source, Optional<String> hostname, String target, int weight);
    }

    /** Controls standby. A node in standby takes no VIP, even after a reboot. */
    public interface Standby {

        boolean isOn();

        /** Whether a forced standby could not be written to disk, and so ends with the next reboot. */
        boolean endsWithReboot();

        /**
         * Waits until other nodes can take over the connections, then hands the VIPs over. Refused with NOT_NOW if no
         * node can.
         *
         * @param force whether to hand over without waiting
         * @return the reason why traffic may still arrive in standby; empty if the VIPs have left this node
         */
        Optional<String> begin(boolean force);

        void end();
    }

    /** Replaces the whole running configuration. If a method throws {@link HttpError}, nothing has changed. */
    public interface Reload {

        /**
         * Reads the configuration file again.
         *
         * @param dry whether to only report what would change
         */
        Outcome file(boolean dry);

        /**
         * Applies a configuration from a request. It stays in force until the file is read again.
         *
         * @param tree the configuration, with the keys of the file
         * @param dry whether to only report what would change
         */
        Outcome sent(Object tree, boolean dry);
    }

    /** @param message a one-line summary */
    public record Outcome(String message, List<Change> changes) {

        public Outcome {
            changes = List.copyOf(changes);
        }
    }
}
