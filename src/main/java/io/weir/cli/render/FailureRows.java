package io.weir.cli.render;

import io.weir.admin.routes.ConnectionRoutes.FailedView;
import io.weir.admin.routes.ConnectionRoutes.FailuresView;
import io.weir.cli.ControlCharacters;
import io.weir.model.Plural;
import java.io.PrintWriter;
import java.time.Instant;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.List;
import java.util.Locale;

public final class FailureRows {

    private static final DateTimeFormatter CLOCK = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);

    private FailureRows() {}

    public static void print(FailuresView failures, PrintWriter out) {
        if (failures.connections().isEmpty()) {
            out.println("no failed connections are recorded");
        } else {
            new Table("TIME", "PROTOCOL", "CLIENT", "VIP", "PROXY", "TARGET", "WHY")
                    .rows(failures.connections(), FailureRows::cells)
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
                .filter(text -> !text.equals(row.failure()) && !row.failure().equals("no_port"))
                .map(text -> " (" + text + ")")
                .orElse("");
        return List.of(
                CLOCK.format(Instant.parse(row.time()).atZone(ZoneId.systemDefault())),
                TextFormat.word(row.protocol()),
                row.client(),
                row.vip(),
                row.proxy().orElse("-"),
                row.target().orElse("-"),
                row.failure() + (row.pending() ? " so far" : reason));
    }
}
