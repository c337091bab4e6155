package io.weir.admin.routes;

import io.weir.admin.HttpError;
import io.weir.admin.ManagedNode;
import io.weir.admin.routes.Route.Access;
import io.weir.admin.views.ApiJson;
import io.weir.admin.views.EventView;
import io.weir.engine.Notice;
import io.weir.engine.RouteChange;
import io.weir.model.Feed;
import io.weir.model.Subscription;
import io.weir.probe.NameStatus;
import io.weir.stats.FlowEvent;
import io.weir.stats.Sourced;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.IntFunction;

/**
 * Streams server-sent events (text/event-stream). Each client has a bounded queue. A client that is too slow is
 * disconnected and counted, so it never delays the node or other clients.
 */
public final class EventStreams implements AutoCloseable {

    private static final int MAX_STREAMS = 32;
    private static final int QUEUE_SIZE = 1024;
    private static final int BATCH = 256;
    private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
    private static final Duration HEARTBEAT = Duration.ofSeconds(10);

    private final ManagedNode node;
    private final AtomicInteger open = new AtomicInteger();
    private final AtomicLong dropped = new AtomicLong();
    private final RecentEvents recent = new RecentEvents();
    private final AtomicInteger disconnections = new AtomicInteger();
    private final Set<RouteBacklog> backlogs = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    public EventStreams(ManagedNode node) {
        this.node = node;
    }

    /** @param dropped the number of clients that were disconnected because they read too slowly */
    record StreamsView(int streams, long dropped) {}

    StreamsView view() {
        return new StreamsView(open.get(), dropped.get());
    }

    List<Route> routes() {
        String kinds = "comma-separated kinds of events: " + String.join(", ", EventView.KINDS)
                + "; default: all except " + EventView.DNS + " and " + EventView.CONNECTIONS;
        return List.of(
                Route.get("events/recent", "List recent events, newest first, except weights and connections")
                        .returnsList(EventView.class, _ -> recent.latest()),
                Route.get("events", "Stream changes as server-sent events")
                        .query("kinds", kinds)
                        .streams(EventView.class, this::stream));
    }

    /** Starts a thread that records recent events. The thread also discards the queues of stalled clients. */
    public void startRecording() {
        Subscriptions feeds = new Subscriptions(EventView.HISTORY_KINDS);
        Thread.ofPlatform().daemon().name("weir-admin-events").start(() -> {
            try (feeds) {
                while (!closed) {
                    feeds.next().forEach(recent::add);
                    backlogs.forEach(RouteBacklog::collect);
                }
            } catch (InterruptedException stopped) {
                Thread.currentThread().interrupt();
            }
        });
    }

    private Route.Stream stream(Request request) {
        List<String> kinds =
                request.query("kinds").map(text -> List.of(text.split(","))).orElse(EventView.DEFAULT_KINDS);
        if (kinds.isEmpty() || !EventView.KINDS.containsAll(kinds)) {
            throw HttpError.invalid("?kinds", "the kinds are " + String.join(", ", EventView.KINDS));
        }
        if (kinds.contains(EventView.CONNECTIONS) && !request.allows(Access.CLIENTS)) {
            String advice = "name the page's origin in :allowed-origins, or set an :api-key";
            throw new HttpError(
                    403, "foreign-origin", "without a key, pages of any origin may not see clients; " + advice);
        }
        return response -> write(response, kinds);
    }

    private void write(HttpServletResponse response, List<String> kinds) throws IOException, InterruptedException {
        if (open.incrementAndGet() > MAX_STREAMS) {
            open.decrementAndGet();
            throw HttpError.unavailable(
                    "too-many-streams", "more than " + MAX_STREAMS + " event streams are open; close one");
        }
        try (Subscriptions feeds = new Subscriptions(kinds)) {
            OutputStream out = begin(response);
            response.setCharacterEncoding("UTF-8");
            sendEvents(out, feeds);
        } finally {
            open.decrementAndGet();
        }
    }

    private final class Subscriptions implements AutoCloseable {

        private final Subscription<Notice> notices = node.notices().apply(QUEUE_SIZE);
        private final Set<String> kinds;
        private final RouteBacklog routes;
        private final Subscription<NameStatus> names;
        private final Subscription<Sourced<FlowEvent>> flows;

        /**
         * Notices (such as health events) wait here until all queued route changes have been sent. Otherwise a notice
         * could overtake an earlier route change.
         */
        private final List<Notice> pending = new ArrayList<>();

        Subscriptions(List<String> kinds) {
            this.kinds = Set.copyOf(kinds);
            routes = new RouteBacklog(
                    subscribeIfWanted(EventView.ROUTES, node.operations().proxies()::subscribeRoutes));
            names = subscribeIfWanted(EventView.DNS, node.operations().dns()::subscribe);
            flows = subscribeIfWanted(EventView.CONNECTIONS, node.stats()::subscribeWithSources);
            backlogs.add(routes);
        }

        private <T> Subscription<T> subscribeIfWanted(String kind, IntFunction<Subscription<T>> subscribe) {
            return kinds.contains(kind) ? subscribe.apply(QUEUE_SIZE) : new Feed<T>().subscribe(1);
        }

        List<EventView> next() throws InterruptedException {
            List<EventView> views = new ArrayList<>();
            if (pending.isEmpty() && routes.isEmpty()) {
                notices.next(POLL_INTERVAL).ifPresent(pending::add);
            }
            pending.addAll(notices.take(BATCH - pending.size()));
            routes.take(BATCH).forEach(next -> views.add(EventView.of(next)));
            if (routes.isEmpty()) {
                pending.forEach(next -> views.add(EventView.of(next, node.cluster()::nameOf)));
                pending.clear();
            }
            names.take(BATCH).forEach(next -> views.add(EventView.of(next)));
            flows.take(QUEUE_SIZE).forEach(next -> views.add(EventView.of(next)));
            views.removeIf(view -> !kinds.contains(view.kind()));
            return views;
        }

        boolean hasLostEvents() {
            return routes.hasLostEvents() || notices.lost() + names.lost() + flows.lost() > 0;
        }

        @Override
        public void close() {
            notices.close();
            backlogs.remove(routes);
            routes.close();
            names.close();
            flows.close();
        }
    }

    private void sendEvents(OutputStream out, Subscriptions feeds) throws IOException, InterruptedException {
        BooleanSupplier isAuthorized = whileAuthorized();
        send(out, ": weir\n\n");
        long lastSentNanos = System.nanoTime();
        while (isAuthorized.getAsBoolean()) {
            StringBuilder text = new StringBuilder();
            feeds.next().forEach(next -> text.append(event(next.kind(), next)));
            if (feeds.hasLostEvents()) {
                dropped.incrementAndGet();
                send(out, text + "event: dropped\ndata: {\"reason\":\"read too slowly: events were lost\"}\n\n");
                return;
            }
            if (text.isEmpty() && System.nanoTime() - lastSentNanos > HEARTBEAT.toNanos()) {
                text.append(": alive\n\n");
            }
            if (!text.isEmpty()) {
                send(out, text.toString());
                lastSentNanos = System.nanoTime();
            }
        }
    }

    /** Returns a condition that stays true until the next call of {@link #disconnectAll} or {@link #close}. */
    BooleanSupplier whileAuthorized() {
        int before = disconnections.get();
        return () -> !closed && disconnections.get() == before;
    }

    static OutputStream begin(HttpServletResponse response) throws IOException {
        response.setContentType("text/event-stream");
        response.setHeader("X-Accel-Buffering", "no"); // stops HTTP proxies from buffering the events
        return response.getOutputStream();
    }

    static String event(String name, Object view) {
        return "event: " + name + "\ndata: " + new String(ApiJson.bytes(view), StandardCharsets.UTF_8) + "\n\n";
    }

    static void send(OutputStream out, String text) throws IOException {
        out.write(text.getBytes(StandardCharsets.UTF_8));
        out.flush();
    }

    /** Disconnects all clients. Called when API keys change, because a stream is authenticated only at its start. */
    public void disconnectAll() {
        disconnections.incrementAndGet();
    }

    @Override
    public void close() {
        closed = true;
    }

    /** Keeps the most recent events, so that a client that has just connected can show them. */
    private static final class RecentEvents {

        private static final int MAX_EVENTS = 100;

        /**
         * The number of route change events to keep in the history. One reload can change thousands of routes, so
         * without a separate limit these events would push out all others.
         */
        private static final int MAX_ROUTE_EVENTS = 20;

        private final Deque<EventView> latest = new ArrayDeque<>();
        private final Deque<EventView> routes = new ArrayDeque<>();
        private final Deque<EventView> others = new ArrayDeque<>();

        synchronized void add(EventView event) {
            boolean isRoute = event.kind().equals(EventView.ROUTES);
            Deque<EventView> sameKind = isRoute ? routes : others;
            latest.addFirst(event);
            sameKind.addFirst(event);
            if (sameKind.size() > (isRoute ? MAX_ROUTE_EVENTS : MAX_EVENTS)) {
                latest.removeLastOccurrence(sameKind.removeLast());
            }
        }

        synchronized List<EventView> latest() {
            return List.copyOf(latest);
        }
    }

    /** The route changes waiting to be sent to one client. */
    static final class RouteBacklog implements AutoCloseable {

        /**
         * The maximum number of unsent route changes. A limit is needed because each change refers to an old
         * configuration, and so keeps it in memory.
         */
        static final int MAX_BACKLOG = 32_768;

        private final Subscription<List<RouteChange>> subscription;
        private final Deque<Iterator<RouteChange>> batches = new ArrayDeque<>();
        private int size;
        private boolean overflowed;

        /** @param subscription delivers a non-empty list of route changes for each operation, such as a reload */
        RouteBacklog(Subscription<List<RouteChange>> subscription) {
            this.subscription = subscription;
        }

        /** Adds new route changes to the backlog. Discards the backlog if it has grown too long. */
        synchronized void collect() {
            for (List<RouteChange> batch : subscription.take(Integer.MAX_VALUE)) {
                if (size > MAX_BACKLOG) {
                    overflowed = true;
                    batches.clear();
                    size = 0;
                }
                // A reload can change thousands of routes, so all clients share one list instead of copying it.
                batches.add(batch.iterator());
                size += batch.size();
            }
        }

        synchronized List<RouteChange> take(int limit) {
            collect();
            List<RouteChange> taken = new ArrayList<>();
            while (taken.size() < limit && !batches.isEmpty()) {
                taken.add(batches.getFirst().next());
                if (!batches.getFirst().hasNext()) {
                    batches.removeFirst();
                }
            }
            size -= taken.size();
            return taken;
        }

        synchronized boolean isEmpty() {
            return size == 0;
        }

        synchronized boolean hasLostEvents() {
            return overflowed || subscription.lost() > 0;
        }

        @Override
        public void close() {
            subscription.close();
        }
    }
}
