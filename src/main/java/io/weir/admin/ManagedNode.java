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
 * The node that the admin API manages.
 *
 * @param operations the Java API
 * @param weights changes the weight of one target
 * @param connections the connections in the flow table
 * @param persistence the stored clients
 * @param load of the targets
 * @param stats statistics of connections
 * @param diagnosis failed connections, explanations and traces
 * @param cluster the node's cluster
 * @param config reads and writes configurations by the rules of the file
 * @param notices subscribes to changes of targets, VIPs and peers, with a queue of this size
 * @param reload reloads the configuration; empty without a configuration file
 * @param configurations revisions, and differences to the peers
 * @param vips roles by VRRP instance
 * @param bgp what the node announces, and to whom
 * @param standby takes the node out
 * @param obstacles settings of the host that stop traffic, one line each; takes some time to find
 * @param sources the source addresses that targets see
 * @param outages what is wrong at present
 * @param firstChecks says so while a starting node waits for its first health checks
 * @param isOwn whether an address belongs to this host
 * @param refused counts the requests that are refused because of their caller
 * @param version of the program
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
        ConfigCodec config,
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
        /** Without a source and a host name, the target is in the proxy's default group. */
        void set(String proxy, Optional<Source> source, Optional<String> hostname, String target, int weight);
    }

    /** A node in standby takes no VIP, also after a reboot. */
    public interface Standby {

        boolean isOn();

        /** Whether a forced standby could not be written to disk, and so ends with the next reboot. */
        boolean endsWithReboot();

        /**
         * Waits until other nodes can carry the connections on, and hands over. Refused with NOT_NOW if they cannot.
         *
         * @param force whether to hand over without that wait
         * @return why traffic may still arrive although the node is in standby now; empty if the VIPs have left
         */
        Optional<String> begin(boolean force);

        void end();
    }

    /** Replaces the whole running configuration. Both methods throw {@link HttpError}; nothing has changed then. */
    public interface Reload {

        /**
         * Reads the file again.
         *
         * @param dry only reports what would change
         */
        Outcome file(boolean dry);

        /**
         * Applies a configuration from the request. It holds until the file is read again.
         *
         * @param tree configuration with the keys of the file
         * @param dry only reports what would change
         */
        Outcome sent(Object tree, boolean dry);
    }

    /**
     * The result of a reload.
     *
     * @param message one line
     */
    public record Outcome(String message, List<Change> changes) {

        public Outcome {
            changes = List.copyOf(changes);
        }
    }
}
