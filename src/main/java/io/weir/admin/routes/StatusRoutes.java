package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.EventStreams.StreamsView;
import io.weir.admin.routes.RevisionRoutes.RevisionView;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.views.Views;
import io.weir.admin.views.Views.InterfaceView;
import io.weir.api.Stats;
import io.weir.cluster.NodeNames;
import io.weir.engine.CachedRead;
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.BgpStatus;
import io.weir.model.Outage;
import io.weir.model.Outage.Ongoing;
import io.weir.model.Settings;
import io.weir.model.SourceUse;
import io.weir.policy.VipRole;
import io.weir.stats.DataPathCounts.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

public final class StatusRoutes {

    /** Packet counters are cached, because reading all of them from the kernel is expensive. */
    private static final Duration MAX_COUNTERS_AGE = Duration.ofMillis(100);

    /** How long to cache the host's problems, such as a blocking firewall rule. Reading all rules is slow. */
    private static final Duration MAX_PROBLEMS_AGE = Duration.ofSeconds(30);

    private final ManagedNode node;
    private final EventStreams events;
    private final CachedRead<List<Verdict>> verdicts;
    private final CachedRead<List<HelloView>> hellos;
    private final CachedRead<List<String>> obstacles;
    private final CachedRead<List<SourceUse>> sources;
    private final long startNanos = System.nanoTime();

    StatusRoutes(ManagedNode node, EventStreams events) {
        this.node = node;
        this.events = events;
        this.verdicts = new CachedRead<>(node.stats()::verdicts, MAX_COUNTERS_AGE, System::nanoTime);
        this.hellos = new CachedRead<>(() -> hellos(node.stats()), MAX_COUNTERS_AGE, System::nanoTime);
        this.obstacles = new CachedRead<>(node.hostProblems(), MAX_PROBLEMS_AGE, System::nanoTime);
        this.sources = new CachedRead<>(node.sources(), MAX_COUNTERS_AGE, System::nanoTime);
    }

    record AccessView(boolean change) {}

    record AliveView(String status) {}

    /** @param why explains what the node is waiting for; empty if it is ready */
    public record ReadyView(boolean ready, String why) {}

    /**
     * The admin API's status response. Packet and TLS counters can be 100 ms old, and host checks 30 s.
     *
     * @param generation increases with each change
     * @param synchronised whether the configuration is fully applied
     * @param targets the total number of target addresses
     * @param lastError the latest unresolved error
     */
    public record StatusView(
            boolean running,
            String host,
            String version,
            long uptimeMs,
            long generation,
            boolean synchronised,
            List<String> attachedInterfaces,
            List<InterfaceView> interfaces,
            int proxies,
            long targets,
            boolean statsEnabled,
            Optional<String> lastError,
            long errors,
            List<Verdict> verdicts,
            List<HelloView> hellos,
            List<VipView> vips,
            List<AnnouncementView> announcements,
            List<SourceAnnouncementView> sourceAnnouncements,
            List<BgpStatus.Session> bgpSessions,
            List<SourceView> sources,
            List<String> obstacles,
            List<OutageView> outages,
            StreamsView events,
            Optional<RevisionView> revision) {}

    /**
     * An ongoing problem of the node.
     *
     * @param kind the kind of problem, named as in the metric {@code lb_outages}
     * @param subject what is affected, to distinguish problems of the same kind; may be empty
     * @param message what is wrong, and what to do
     * @param sinceMs how long the problem has lasted
     */
    public record OutageView(String kind, String subject, String message, boolean stopsTraffic, long sinceMs) {

        static OutageView of(Ongoing ongoing) {
            Outage outage = ongoing.outage();
            Outage.Kind kind = outage.kind();
            long sinceMs = ongoing.since().toMillis();
            return new OutageView(kind.word(), outage.subject(), outage.text(), kind.stopsTraffic(), sinceMs);
        }
    }

    /**
     * A source NAT address of a proxy.
     *
     * @param address empty if the targets have no route
     * @param targets how many targets see this address
     * @param why how the address was chosen
     */
    public record SourceView(String proxyName, Optional<String> address, int targets, String why) {

        static SourceView of(SourceUse use) {
            String origin = use.origin().text();
            return new SourceView(use.proxy(), use.address().map(Object::toString), use.targets(), origin);
        }
    }

    /** @param outcome the result of reading a TLS ClientHello, named as in the metric {@code lb_tls_hellos_total} */
    public record HelloView(String proxyName, String outcome, long connections) {}

    /**
     * @param instance keepalived's name of the VRRP instance
     * @param role {@code master}, {@code backup}, {@code fault} or {@code stopped}
     * @param sinceMs the time spent in this role
     */
    public record VipView(String instance, String role, long sinceMs) {}

    /** @param why the reason why the VIP is not announced; empty if it is announced */
    public record AnnouncementView(String vip, boolean announced, String why) {
        static AnnouncementView of(BgpStatus.Vip vip) {
            return new AnnouncementView(
                    vip.address().toString(), vip.isAnnounced(), vip.withheld().orElse(""));
        }
    }

    /** @param why the reason for not announcing the prefix over BGP; empty if it is announced */
    public record SourceAnnouncementView(String prefix, boolean announced, String why) {
        static SourceAnnouncementView of(BgpStatus.Source source) {
            String reason = source.withheld().orElse("");
            return new SourceAnnouncementView(source.prefix().toString(), source.isAnnounced(), reason);
        }
    }

    List<Route> routes() {
        return List.of(
                Route.get("/health", "Liveness probe")
                        .needs(Access.ANYONE)
                        .returns(AliveView.class, _ -> new AliveView("ok")),
                Route.get(
                                "/ready",
                                "Readiness probe: 503 until the node is configured, checked and in sync, and while a problem stops traffic")
                        .needs(Access.ANYONE)
                        .returns(ReadyView.class, _ -> ready()),
                Route.get("status", "Get the node's status; verdicts are at most 100 ms old")
                        .returns(StatusView.class, _ -> status()),
                Route.get("access", "Get the caller's rights")
                        .returns(AccessView.class, request -> new AccessView(request.allows(Access.WRITE))));
    }

    private ReadyView ready() {
        notReadyReason(node.operations().status()).ifPresent(reason -> {
            throw HttpError.unavailable("not-ready", reason);
        });
        return new ReadyView(true, "");
    }

    private Optional<String> notReadyReason(Snapshot snapshot) {
        if (snapshot.settings().isEmpty()) {
            return Optional.of("no configuration is applied yet");
        }
        if (!snapshot.synchronised()) {
            return Optional.of("the configuration is not fully applied yet"
                    + snapshot.lastError().map(error -> ": " + error).orElse(""));
        }
        return snapshot.unattached()
                .or(node.cluster()::behind)
                .or(node.pendingChecks())
                .or(() -> node.problems().get().stream()
                        .map(Ongoing::outage)
                        .filter(Outage::unready)
                        .map(Outage::text)
                        .findFirst());
    }

    private StatusView status() {
        Snapshot snapshot = node.operations().status();
        List<InterfaceView> interfaces =
                snapshot.hooks().stream().map(Views::of).toList();
        List<Ongoing> outages = node.problems().get();
        BgpStatus bgp = node.bgp().get();
        return new StatusView(
                true,
                NodeNames.ofThisHost().orElse("this host"),
                node.version(),
                (System.nanoTime() - startNanos) / 1_000_000,
                snapshot.generation(),
                snapshot.synchronised() && snapshot.unattached().isEmpty(),
                interfaces.stream()
                        .filter(hook -> hook.mode().isPresent())
                        .map(InterfaceView::name)
                        .toList(),
                interfaces,
                snapshot.proxies().size(),
                countTargets(snapshot),
                snapshot.settings().map(Settings::statsEnabled).orElse(false),
                snapshot.lastError(),
                snapshot.errors(),
                verdicts.get().stream().filter(verdict -> verdict.packets() > 0).toList(),
                hellos.get(),
                vips(),
                bgp.vips().stream().map(AnnouncementView::of).toList(),
                bgp.sources().stream().map(SourceAnnouncementView::of).toList(),
                bgp.sessions(),
                sources.get().stream().map(SourceView::of).toList(),
                obstacles(outages),
                outages.stream().map(OutageView::of).toList(),
                events.view(),
                RevisionRoutes.running(node));
    }

    /** Lists host settings that block traffic. The IP forwarding result is current; others may be up to 30 s old. */
    private List<String> obstacles(List<Ongoing> outages) {
        Stream<String> forwarding = outages.stream()
                .map(Ongoing::outage)
                .filter(outage -> outage.kind() == Outage.Kind.FORWARDING_OFF)
                .map(Outage::text);
        return Stream.concat(forwarding, obstacles.get().stream()).toList();
    }

    private static List<HelloView> hellos(Stats stats) {
        List<HelloView> views = new ArrayList<>();
        stats.hellos()
                .forEach((proxy, outcomes) ->
                        outcomes.forEach((outcome, count) -> views.add(new HelloView(proxy, outcome.text(), count))));
        return views.stream().filter(view -> view.connections() > 0).toList();
    }

    private List<VipView> vips() {
        long now = System.currentTimeMillis();
        List<VipView> views = new ArrayList<>();
        Map<String, VipRole> roles = node.vips().get();
        roles.forEach((instance, role) ->
                views.add(new VipView(instance, role.word(), Math.max(0, now - role.since()))));
        return views;
    }

    static long countTargets(Snapshot snapshot) {
        return snapshot.proxies().stream()
                .flatMap(ProxyStatus::groups)
                .mapToLong(List::size)
                .sum();
    }
}
