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
import io.weir.engine.Snapshot;
import io.weir.engine.Snapshot.ProxyStatus;
import io.weir.model.BgpStatus;
import io.weir.model.Outage;
import io.weir.model.Outage.Ongoing;
import io.weir.model.SourceUse;
import io.weir.stats.DataPathCounts.Verdict;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import java.util.stream.Stream;

public final class StatusRoutes {

    /** How long packet counters are cached, because reading all of them from the kernel is expensive. */
    private static final Duration OLDEST_VERDICTS = Duration.ofMillis(100);

    /** How long to cache the host's problems, such as a blocking firewall rule. Reading all rules is slow. */
    private static final Duration OLDEST_OBSTACLES = Duration.ofSeconds(30);

    private final ManagedNode node;
    private final EventStreams events;
    private final SharedRead<List<Verdict>> verdicts;
    private final SharedRead<List<HelloView>> hellos;
    private final SharedRead<List<String>> obstacles;
    private final SharedRead<List<SourceUse>> sources;
    private final long started = System.nanoTime();

    StatusRoutes(ManagedNode node, EventStreams events) {
        this.node = node;
        this.events = events;
        this.verdicts = new SharedRead<>(node.stats()::verdicts, OLDEST_VERDICTS, System::nanoTime);
        this.hellos = new SharedRead<>(() -> hellos(node.stats()), OLDEST_VERDICTS, System::nanoTime);
        this.obstacles = new SharedRead<>(node.obstacles(), OLDEST_OBSTACLES, System::nanoTime);
        this.sources = new SharedRead<>(node.sources(), OLDEST_VERDICTS, System::nanoTime);
    }

    /** @param change true if the caller may make changes; false if the caller has read-only access */
    record AccessView(boolean change) {}

    /** @param status always {@code ok} */
    record AliveView(String status) {}

    /** @param why the reason why the node is not ready; empty if it is ready */
    public record ReadyView(boolean ready, String why) {}

    /**
     * @param running always true
     * @param host the node's host name
     * @param generation a number that increases with each change
     * @param synchronised whether the whole configuration is applied to the data path
     * @param attachedInterfaces the interfaces that the data path is attached to
     * @param proxies the number of proxies
     * @param targets the number of target addresses of all proxies
     * @param lastError the last error, if it has not been resolved yet
     * @param errors the number of errors since the start
     * @param verdicts nonzero counts of packets that were not forwarded normally; at most 100 ms old
     * @param hellos nonzero counts of TLS hellos by outcome; at most 100 ms old
     * @param vips this node's VRRP roles, from keepalived
     * @param announcements the VIPs, if the node uses BGP
     * @param sourceAnnouncements the source NAT networks and this node's addresses in them, if the node uses BGP
     * @param bgpSessions BIRD's sessions
     * @param sources the source addresses that targets see instead of the clients'
     * @param obstacles host settings that block traffic, and how to fix them; at most 30 s old
     * @param outages the current problems
     * @param events the numbers of connected and dropped clients of the event stream ({@code GET events})
     * @param revision the revision that the node runs; null if revisions are off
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
            return new OutageView(
                    outage.kind().word(),
                    outage.subject(),
                    outage.text(),
                    outage.kind().stopsTraffic(),
                    ongoing.since().toMillis());
        }
    }

    /**
     * A source NAT address that a proxy uses for some of its targets.
     *
     * @param address the source address; empty (null in JSON) if there is no route to these targets
     * @param targets the number of targets that see this address
     * @param why how the address was chosen
     */
    public record SourceView(String proxyName, Optional<String> address, int targets, String why) {

        static SourceView of(SourceUse use) {
            return new SourceView(
                    use.proxy(),
                    use.address().map(Object::toString),
                    use.targets(),
                    use.origin().text());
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

    /** @param why the reason why the prefix is not announced; empty if it is announced */
    public record SourceAnnouncementView(String prefix, boolean announced, String why) {
        static SourceAnnouncementView of(BgpStatus.Source source) {
            return new SourceAnnouncementView(
                    source.prefix().toString(),
                    source.isAnnounced(),
                    source.withheld().orElse(""));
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
                        .returns(AccessView.class, request -> new AccessView(request.may(Access.WRITE))));
    }

    private ReadyView ready() {
        notReady(node.operations().status()).ifPresent(why -> {
            throw HttpError.unavailable("not-ready", why);
        });
        return new ReadyView(true, "");
    }

    private Optional<String> notReady(Snapshot snapshot) {
        if (snapshot.settings().isEmpty()) {
            return Optional.of("no configuration is applied yet");
        }
        if (!snapshot.synchronised()) {
            return Optional.of("the configuration is not fully applied yet"
                    + snapshot.lastError().map(error -> ": " + error).orElse(""));
        }
        return snapshot.unattached()
                .or(node.cluster()::behind)
                .or(node.firstChecks())
                .or(() -> node.outages().get().stream()
                        .map(Ongoing::outage)
                        .filter(Outage::unready)
                        .map(Outage::text)
                        .findFirst());
    }

    private StatusView status() {
        Snapshot snapshot = node.operations().status();
        List<InterfaceView> interfaces =
                snapshot.hooks().stream().map(Views::of).toList();
        List<Ongoing> outages = node.outages().get();
        BgpStatus bgp = node.bgp().get();
        return new StatusView(
                true,
                NodeNames.ofThisHost().orElse("this host"),
                node.version(),
                (System.nanoTime() - started) / 1_000_000,
                snapshot.generation(),
                snapshot.synchronised() && snapshot.unattached().isEmpty(),
                interfaces.stream()
                        .filter(hook -> hook.mode().isPresent())
                        .map(InterfaceView::name)
                        .toList(),
                interfaces,
                snapshot.proxies().size(),
                snapshot.proxies().stream().mapToLong(StatusRoutes::targets).sum(),
                snapshot.settings().map(settings -> settings.statsEnabled()).orElse(false),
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

    /**
     * Lists the host settings that block traffic. Most entries come from a cache. The entries for disabled IP
     * forwarding come from {@code outages} instead, because that list is more up to date.
     */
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
        return node.vips().get().entrySet().stream()
                .map(entry -> new VipView(
                        entry.getKey(),
                        entry.getValue().word(),
                        Math.max(0, now - entry.getValue().since())))
                .toList();
    }

    private static long targets(ProxyStatus proxy) {
        return proxy.groups().mapToLong(List::size).sum();
    }

    /**
     * Caches the result of an expensive read. The first caller after expiry reads again, and the others wait for that read,
     * so the rate of reads does not depend on the number of callers.
     */
    static final class SharedRead<T> {

        private final Supplier<T> source;
        private final long oldest;
        private final LongSupplier clock;
        private Optional<Reading<T>> last = Optional.empty();

        /** @param at the time at which the read began, in nanoseconds */
        private record Reading<T>(T value, long at) {}

        /**
         * @param oldest the maximum age of a cached result
         * @param clock supplies the time in nanoseconds
         */
        SharedRead(Supplier<T> source, Duration oldest, LongSupplier clock) {
            this.source = source;
            this.oldest = oldest.toNanos();
            this.clock = clock;
        }

        synchronized T get() {
            long now = clock.getAsLong();
            Reading<T> reading =
                    last.filter(known -> now - known.at() < oldest).orElseGet(() -> new Reading<>(source.get(), now));
            last = Optional.of(reading);
            return reading.value();
        }
    }
}
