package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.ConnectionRoutes;
import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.admin.routes.ConnectionRoutes.FailedView;
import io.weir.admin.routes.ConnectionRoutes.FailuresView;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ViewReader;
import io.weir.cli.client.NodeClient;
import io.weir.cli.client.QueryString;
import io.weir.cli.render.ConnectionPrinter;
import io.weir.cli.render.Table;
import io.weir.cli.render.TextFormat;
import io.weir.model.Flow;
import io.weir.model.Plural;
import io.weir.model.TranslatedSource;
import io.weir.stats.Failure;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** Lists current and failed connections. Current ones are read in pages, from a node or the pinned flow table. */
final class ConnectionRows {

    private static final DateTimeFormatter TIME_FORMAT = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

    private static final int PAGE_SIZE = ConnectionRoutes.MAX_PAGE_SIZE;

    private record Listing(String path, int pageSize) {
        static final Listing FULL = new Listing("connections", PAGE_SIZE);
        static final Listing COMPACT = new Listing("connections/compact", ConnectionRoutes.MAX_COMPACT_PAGE_SIZE);

        NodeClient.Pending request(NodeClient node, QueryString query, long left) {
            QueryString page = query.with("limit", Math.min(pageSize, left));
            return node.getAsync(path + page.text());
        }
    }

    /** A page of connections as raw JSON, so that {@code --json} also prints fields added by newer Weir versions. */
    private record RawPage(JsonNode connections) {}

    private ConnectionRows() {}

    /** Requests the next page while the current page is parsed and printed. */
    static void print(NodeClient node, QueryString filter, int limit, ConnectionPrinter printer) {
        boolean isCompact = limit > PAGE_SIZE && !printer.isJson();
        Listing listing = isCompact ? Listing.COMPACT : Listing.FULL;
        NodeClient.Pending page = listing.request(node, filter, limit);
        if (isCompact && page.await().isNotFound()) {
            // A 404 may mean that the node is too old for the compact format, so retry with the full one.
            listing = Listing.FULL;
            page = listing.request(node, filter, limit);
        }
        while (page != null) {
            // Compute how many rows are still needed after this page. Every page except the last has pageSize rows.
            long left = limit - printer.rowCount() - listing.pageSize;
            String cursor = page.peek("next").orElse(null);
            NodeClient.Pending next =
                    cursor != null && left > 0 ? listing.request(node, filter.with("after", cursor), left) : null;
            page = print(page.await(), printer) ? next : null;
        }
    }

    private static boolean print(NodeClient.Response page, ConnectionPrinter printer) {
        if (printer.isJson()) {
            return printer.printJson(ViewReader.read(page.json(), RawPage.class).connections());
        }
        List<ConnectionView> rows = page.connections();
        // Print PAGE_SIZE rows at a time, so that the column widths do not depend on the size of the response. The loop
        // runs at least once, to print the heading.
        int start = 0;
        boolean isOpen;
        do {
            isOpen = printer.print(rows.subList(start, Math.min(start + PAGE_SIZE, rows.size())));
            start += PAGE_SIZE;
        } while (isOpen && start < rows.size());
        return isOpen;
    }

    /** @param scanner passes each flow to a visitor, until the visitor returns false */
    static void print(
            Consumer<BiPredicate<Flow, Optional<TranslatedSource>>> scanner,
            Predicate<Flow> filter,
            int limit,
            ConnectionPrinter printer) {
        List<ConnectionView> page = new ArrayList<>();
        scanner.accept((flow, source) -> {
            if (filter.test(flow)) {
                page.add(ConnectionView.of(
                        flow, Optional.empty(), Optional.of(flow.target().toString()), source));
            }
            boolean wantsMore = printer.rowCount() + page.size() < limit;
            if (page.size() == PAGE_SIZE) {
                wantsMore &= printer.print(page);
                page.clear();
            }
            return wantsMore;
        });
        printer.print(page);
    }

    static void printFailures(FailuresView failures, PrintWriter out) {
        if (failures.connections().isEmpty()) {
            out.println("no failed connections are recorded");
        } else {
            new Table("TIME", "PROTOCOL", "CLIENT", "VIP", "PROXY", "TARGET", "REASON")
                    .rows(failures.connections(), ConnectionRows::cells)
                    .print(out);
            out.println();
            failures.connections().stream()
                    .map(row -> ControlCharacters.replaceAll(row.failure() + ": " + row.meaning()))
                    .distinct()
                    .forEach(out::println);
        }
        if (failures.omitted() > 0) {
            out.println(
                    Plural.of(failures.omitted(), "more failure was", "more failures were")
                            + " counted but not recorded since the node started (all clients and proxies), because too many occurred in one second");
        }
    }

    private static List<?> cells(FailedView row) {
        String reason = row.reason()
                .filter(text -> !text.equals(row.failure()) && !row.failure().equals(Failure.NO_PORT.text()))
                .map(text -> " (" + text + ")")
                .orElse("");
        return List.of(
                TIME_FORMAT.format(Instant.parse(row.time()).atZone(ZoneId.systemDefault())),
                TextFormat.label(row.protocol()),
                row.client(),
                row.vip(),
                row.proxy().orElse("-"),
                row.target().orElse("-"),
                row.failure() + (row.pending() ? " so far" : reason));
    }
}
