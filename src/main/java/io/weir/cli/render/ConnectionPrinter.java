package io.weir.cli.render;

import io.weir.admin.routes.ConnectionRoutes.ConnectionView;
import io.weir.cli.CliJson;
import io.weir.cli.ControlCharacters;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Predicate;

/** Prints connections as a table or a JSON array, one page at a time to save memory. */
public final class ConnectionPrinter {

    private static final int GAP = 2;

    private final PrintWriter out;
    private final boolean json;
    private final Column vip = new Column("VIP", false, ConnectionView::vip);
    private final Column proxy = optional("PROXY", ConnectionView::proxy);
    private final List<Column> columns = List.of(
            new Column("PROTO", false, row -> TextFormat.label(row.protocol())),
            new Column("CLIENT", false, ConnectionView::client),
            vip,
            proxy,
            optional("SOURCE", ConnectionView::source),
            new Column("TARGET", false, row -> row.target().orElse("-")),
            new Column("STATE", false, row -> TextFormat.label(row.state())),
            new Column("AGE s", true, row -> String.valueOf(row.ageSec())),
            new Column("IDLE s", true, row -> String.valueOf(row.idleSec())),
            bytes("TO", ConnectionView::bytesForward),
            bytes("FROM", ConnectionView::bytesReverse),
            new Column("SNI ROUTE", false, ConnectionPrinter::sniRoute).onlyIf(ConnectionView::helloRead));
    private Column[] shownColumns = {};
    private long rowCount;

    private static final class Column {
        final String heading;
        final boolean numeric;
        final Function<ConnectionView, String> cell;
        Predicate<ConnectionView> neededBy = _ -> true;
        boolean visible = true;
        int width;
        private String lastCell = "";
        private String lastText = "";

        Column(String heading, boolean numeric, Function<ConnectionView, String> cell) {
            this.heading = heading;
            this.numeric = numeric;
            this.cell = cell;
            this.width = heading.length();
        }

        /** Returns this column's text for a row, and widens the column if the text does not fit. */
        String textOf(ConnectionView row) {
            String value = cell.apply(row);
            if (!value.equals(lastCell)) { // reuse the previous row's text if the value is the same
                lastCell = value;
                lastText = ControlCharacters.replaceAll(value);
                width = Math.max(width, value.length());
            }
            return lastText;
        }

        Column onlyIf(Predicate<ConnectionView> needed) {
            neededBy = needed;
            visible = false;
            return this;
        }
    }

    public ConnectionPrinter(PrintWriter out, boolean json) {
        this.out = out;
        this.json = json;
    }

    private static Column optional(String heading, Function<ConnectionView, Optional<String>> value) {
        return new Column(heading, false, row -> value.apply(row).orElse("-"))
                .onlyIf(row -> value.apply(row).isPresent());
    }

    private static Column bytes(String heading, Function<ConnectionView, Optional<Long>> counter) {
        Function<ConnectionView, String> cell =
                row -> counter.apply(row).map(TextFormat::count).orElse("");
        return new Column(heading, true, cell).onlyIf(row -> counter.apply(row).isPresent());
    }

    private static String sniRoute(ConnectionView row) {
        return row.helloRead() ? row.sniRoute().orElse("-") : "";
    }

    public long rowCount() {
        return rowCount;
    }

    public boolean isJson() {
        return json;
    }

    /** Returns false if the output is closed. */
    public boolean print(List<ConnectionView> rows) {
        if (json) {
            return printJson(rows);
        }
        printLines(cells(rows.toArray(ConnectionView[]::new)));
        rowCount += rows.size();
        return !out.checkError();
    }

    /** Returns false if the output is closed. */
    public boolean printJson(Iterable<?> rows) {
        StringBuilder text = new StringBuilder();
        rows.forEach(row -> text.append(rowCount++ == 0 ? "[ " : ", ").append(CliJson.write(row)));
        out.print(text);
        return !out.checkError();
    }

    public void finish() {
        if (json) {
            out.println(rowCount == 0 ? "[ ]" : " ]");
        }
    }

    private List<String[]> cells(ConnectionView[] rows) {
        for (Column column : columns) {
            for (int i = 0; i < rows.length && !column.visible; i++) {
                column.visible = column.neededBy.test(rows[i]);
            }
        }
        vip.visible = !proxy.visible; // show the VIP if there is no proxy name
        Column[] needed = columns.stream().filter(column -> column.visible).toArray(Column[]::new);
        List<String[]> lines = new ArrayList<>();
        if (!Arrays.equals(needed, shownColumns)) {
            shownColumns = needed;
            lines.add(Arrays.stream(shownColumns).map(column -> column.heading).toArray(String[]::new));
        }
        for (ConnectionView row : rows) {
            String[] cells = new String[shownColumns.length];
            for (int i = 0; i < cells.length; i++) {
                cells[i] = shownColumns[i].textOf(row);
            }
            lines.add(cells);
        }
        return lines;
    }

    /** Copies the cells into an array of spaces, which is much faster than joining strings. */
    private void printLines(List<String[]> lines) {
        int width = Arrays.stream(shownColumns)
                .mapToInt(column -> column.width + GAP)
                .sum();
        char[] blank = " ".repeat(width).toCharArray();
        char[] text = new char[lines.size() * blank.length];
        int end = 0;
        for (String[] cells : lines) {
            int start = end;
            System.arraycopy(blank, 0, text, start, blank.length);
            for (int i = 0, left = start; i < cells.length; left += shownColumns[i++].width + GAP) {
                int length = cells[i].length();
                int offset = shownColumns[i].numeric ? left + shownColumns[i].width - length : left;
                cells[i].getChars(0, length, text, offset);
                end = length == 0 ? end : offset + length;
            }
            text[end++] = '\n';
        }
        out.write(text, 0, end);
    }
}
