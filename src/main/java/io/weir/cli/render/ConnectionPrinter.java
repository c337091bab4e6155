package io.weir.cli.render;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CliJson;
import io.weir.cli.ControlCharacters;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;

/**
 * Prints connections a page at a time, as a table or as one JSON array, so that a list of any length needs the memory of
 * a page. A column is as wide as its longest cell so far. The heading is repeated when a page needs another column.
 */
public final class ConnectionPrinter {

    private static final String GAP = "  ";

    private final PrintWriter out;
    private final boolean json;
    private final List<Column> columns = List.of(
            text("PROTO", "protocol"),
            text("CLIENT", "client"),
            text("VIP", "vip"),
            text("PROXY", "proxy"),
            text("SOURCE", "source"),
            text("TARGET", "target"),
            text("STATE", "state"),
            new Column("AGE s", true, row -> row.path("age-sec").asText()),
            new Column("IDLE s", true, row -> row.path("idle-sec").asText()),
            new Column("TO", true, row -> bytes(row.path("bytes-forward"))),
            new Column("FROM", true, row -> bytes(row.path("bytes-reverse"))),
            new Column(
                    "SNI ROUTE",
                    false,
                    row -> isRead(row) ? row.path("sni-route").asText("-") : ""));
    private List<Column> shown = List.of();
    private boolean named;
    private boolean counted;
    private boolean read;
    private boolean translated;
    private long printed;

    private static final class Column {
        final String heading;
        final boolean numeric;
        final Function<JsonNode, String> cell;
        int width;

        Column(String heading, boolean numeric, Function<JsonNode, String> cell) {
            this.heading = heading;
            this.numeric = numeric;
            this.cell = cell;
            this.width = heading.length();
        }
    }

    public ConnectionPrinter(PrintWriter out, boolean json) {
        this.out = out;
        this.json = json;
    }

    private static Column text(String heading, String field) {
        return new Column(heading, false, row -> row.path(field).asText("-"));
    }

    private static String bytes(JsonNode count) {
        return count.isNumber() ? CountFormat.text(count.asDouble()) : "";
    }

    private static boolean isRead(JsonNode row) {
        return row.path("hello-read").asBoolean();
    }

    public long printed() {
        return printed;
    }

    /** @return whether anybody still reads the output */
    public boolean print(List<JsonNode> rows) {
        StringBuilder text = new StringBuilder();
        if (json) {
            rows.forEach(row -> text.append(printed++ == 0 ? "[ " : ", ").append(CliJson.write(row)));
        } else {
            table(rows, text);
            printed += rows.size();
        }
        out.print(text);
        return !out.checkError();
    }

    /** Ends the list. */
    public void finish() {
        if (json) {
            out.println(printed == 0 ? "[ ]" : " ]");
        }
    }

    private void table(List<JsonNode> rows, StringBuilder text) {
        List<Column> wanted = columnsFor(rows);
        List<List<String>> lines = new ArrayList<>();
        if (!wanted.equals(shown)) {
            shown = wanted;
            lines.add(shown.stream().map(column -> column.heading).toList());
        }
        for (JsonNode row : rows) {
            List<String> cells = new ArrayList<>(shown.size());
            for (Column column : shown) {
                String cell = column.cell.apply(row);
                column.width = Math.max(column.width, cell.length());
                cells.add(cell);
            }
            lines.add(cells);
        }
        lines.forEach(cells -> text.append(line(cells)).append('\n'));
    }

    /** The proxy if a node returned the rows, else the VIP; bytes if they are counted; SNI routes and sources if any row has one. */
    private List<Column> columnsFor(List<JsonNode> rows) {
        named |= rows.stream().anyMatch(row -> row.path("proxy").isTextual());
        counted |= rows.stream().anyMatch(row -> row.path("bytes-forward").isNumber());
        read |= rows.stream().anyMatch(ConnectionPrinter::isRead);
        translated |= rows.stream().anyMatch(row -> row.path("source").isTextual());
        return columns.stream()
                .filter(column -> switch (column.heading) {
                    case "VIP" -> !named;
                    case "PROXY" -> named;
                    case "TO", "FROM" -> counted;
                    case "SNI ROUTE" -> read;
                    case "SOURCE" -> translated;
                    default -> true;
                })
                .toList();
    }

    private String line(List<String> cells) {
        StringBuilder line = new StringBuilder();
        for (int i = 0; i < cells.size(); i++) {
            Column column = shown.get(i);
            int space = column.width - cells.get(i).length();
            line.repeat(' ', column.numeric ? space : 0)
                    .append(cells.get(i))
                    .repeat(' ', column.numeric ? 0 : space)
                    .append(GAP);
        }
        return ControlCharacters.replaceAll(line.toString().stripTrailing());
    }
}
