package io.weir.bench;

import java.io.PrintStream;
import java.util.Locale;
import java.util.stream.Collectors;

/** Prints results as a text table. Rows with the same unit and columns share a heading. */
final class Table {

    private static final int NAME_WIDTH = 48;
    private static final int VALUE_WIDTH = 15;

    private final PrintStream out;
    private String heading = "";

    Table(PrintStream out) {
        this.out = out;
    }

    void print(Row row) {
        String rowHeading = heading(row);
        if (!rowHeading.equals(heading)) {
            heading = rowHeading;
            out.println("\n" + rowHeading);
        }
        out.println(line(row));
        out.flush();
    }

    private static String heading(Row row) {
        return "  " + alignLeft(row.unit())
                + row.values().keySet().stream().map(Table::alignRight).collect(Collectors.joining());
    }

    private static String line(Row row) {
        String cells = row.values().values().stream()
                .map(samples -> alignRight(Numbers.format(samples.median())))
                .collect(Collectors.joining());
        String goals = row.goals().stream().map(goal -> "   " + goal.text()).collect(Collectors.joining());
        String note = row.note().isEmpty() ? "" : "   (" + row.note() + ")";
        return "  " + alignLeft(row.name()) + cells + goals + note;
    }

    private static String alignLeft(String text) {
        return String.format(Locale.ROOT, "%-" + NAME_WIDTH + "s", text);
    }

    private static String alignRight(String text) {
        return "  " + String.format(Locale.ROOT, "%" + VALUE_WIDTH + "s", text);
    }
}
