package io.weir.admin.metrics;

import io.weir.admin.metrics.MetricFamily.Page;
import io.weir.config.schema.Keyword;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.HookStatus;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.ControlPlane.Algorithm;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Heap;
import io.weir.model.Outage;
import io.weir.model.Settings.XdpMode;
import io.weir.model.SourceRoute.Source;
import io.weir.model.TargetSource;
import io.weir.policy.VipRole;
import java.util.EnumSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * Publishes the node's own state as metrics: its version, DNS results, reloads, VRRP roles, denied API requests and
 * current problems.
 */
public record NodeMetrics(
        String version,
        Function<String, Optional<Boolean>> resolved,
        ReloadCounts reloads,
        Supplier<Map<String, VipRole>> vips,
        Supplier<Map<String, Long>> refusedCalls,
        Supplier<List<Outage.Ongoing>> outages) {

    private static final Set<XdpMode> ATTACHED = EnumSet.of(XdpMode.NATIVE, XdpMode.GENERIC, XdpMode.TC);
    private static final List<String> ROLES = List.of("master", "backup", "fault", "stopped");

    void addState(Page page, Snapshot snapshot) {
        page.gauge("lb_up", "Whether the load balancer is running (1=up, 0=down).")
                .add(1);
        page.gauge("lb_info", "Load balancer version information.", "version").add(1, version);
        MetricFamily modes =
                page.gauge("lb_xdp_mode", "1 for the mode in which the interface is attached.", "interface", "mode");
        for (HookStatus hook : snapshot.hooks()) {
            for (XdpMode mode : ATTACHED) {
                modes.add(hook.attached().equals(Optional.of(mode)), hook.interfaceName(), Keyword.nameOf(mode));
            }
        }
        MetricFamily algorithms = page.gauge("lb_algorithm", "1 for the configured algorithm.", "algorithm");
        snapshot.settings().ifPresent(settings -> {
            for (Algorithm value : Algorithm.values()) {
                algorithms.add(value == settings.control().loadBalancing().algorithm(), Keyword.nameOf(value));
            }
        });
        List<ProxyStatus> withNames = snapshot.proxies().stream()
                .filter(status -> status.proxy().hosts().findAny().isPresent())
                .toList();
        addHostNames(page, withNames);
        addSources(page, withNames);
        MetricFamily results = page.counter("lb_config_reloads_total", "Configuration reloads.", "result");
        for (ReloadCounts.Result result : ReloadCounts.Result.values()) {
            results.add(reloads.count(result), result.label());
        }
        page.gauge("lb_config_last_reload_successful", "1 if the last reload succeeded, or there was none.")
                .add(reloads.failure().isEmpty());
        page.gauge("lb_config_last_reload_success_timestamp_seconds", "Time of the start or the last good reload.")
                .add(reloads.lastGoodAtEpochSec());
        MetricFamily roles = page.gauge("lb_vip_role", "1 for the node's role in a VRRP instance.", "instance", "role");
        Map<String, VipRole> current = vips.get();
        current.forEach((instance, role) -> ROLES.forEach(name -> roles.add(name.equals(role.word()), instance, name)));
    }

    private static void addSources(Page page, List<ProxyStatus> proxies) {
        String help = "The number of targets from SRV records or from a file.";
        MetricFamily family = page.gauge("lb_discovered_targets", help, "proxy_name", "source");
        for (ProxyStatus status : proxies) {
            Map<String, Set<Endpoint>> sources = new TreeMap<>();
            status.allTargets().forEach(target -> {
                TargetSource.of(target.target().destination()).ifPresent(source -> {
                    Set<Endpoint> endpoints = sources.computeIfAbsent(source.text(), _ -> new HashSet<>());
                    target.endpoint().ifPresent(endpoints::add);
                });
            });
            sources.forEach((source, endpoints) ->
                    family.add(endpoints.size(), status.proxy().name(), source));
        }
    }

    private void addHostNames(Page page, List<ProxyStatus> proxies) {
        String help = "Whether the last lookup of a host name found addresses (1=resolved, 0=failed).";
        MetricFamily family = page.gauge("lb_dns_resolution_status", help, "proxy_name", "hostname");
        for (ProxyStatus status : proxies) {
            Map<String, Boolean> names = new TreeMap<>();
            status.allTargets().forEach(target -> {
                if (target.target().destination() instanceof Destination.Named named
                        && TargetSource.of(named).isEmpty()) {
                    names.merge(named.host(), target.endpoint().isPresent(), Boolean::logicalOr);
                }
            });
            status.routes().forEach(route -> {
                if (route.route().source() instanceof Source.Host host) {
                    names.merge(host.name(), !route.prefixes().isEmpty(), Boolean::logicalOr);
                }
            });
            names.forEach((host, found) -> family.add(
                    resolved.apply(host).orElse(found), status.proxy().name(), host));
        }
    }

    void addProblemsAndHeap(Page page) {
        MetricFamily refused =
                page.counter("lb_admin_refused_total", "Admin API requests denied, by reason.", "reason");
        refusedCalls.get().forEach((reason, count) -> refused.add(count, reason));
        // Publish every kind of problem, even with a count of 0, so that alert rules see the step from 0 to 1.
        MetricFamily problems = page.gauge("lb_outages", "Current problems by kind; 'weir status' lists them.", "kind");
        List<Outage.Ongoing> ongoing = outages.get();
        for (Outage.Kind kind : Outage.Kind.values()) {
            problems.add(
                    ongoing.stream()
                            .filter(item -> item.outage().kind() == kind)
                            .count(),
                    kind.word());
        }
        long free = Runtime.getRuntime().freeMemory();
        long size = Runtime.getRuntime().totalMemory();
        page.gauge("lb_heap_used_bytes", "Java heap in use, including garbage.").add(size - free);
        page.gauge("lb_heap_committed_bytes", "Current size of the Java heap.").add(size);
        page.gauge("lb_heap_limit_bytes", "Maximum size of the Java heap.").add(Heap.LIMIT);
    }
}
