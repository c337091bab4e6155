package io.weir.cli.render;

import io.weir.cli.ControlCharacters;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.IntStream;

/** A table of text. Each column is as wide as its longest cell, and numbers are aligned to the right. */
public final class Table {

    /** The maximum line length. It is the usual width of a terminal, and also suits log files. */
    public static final int WIDTH = 80;

    /** The minimum width of a wrapped column. With less, each line would hold only one word. */
    private static final int MIN_TEXT_WIDTH = 24;

    private static final String GAP = "  ";

    private static final Pattern UNIT = Pattern.compile(" ?[kMGT]");

    private final List<List<String>> rows = new ArrayList<>();

    public Table(String... head) {
        rows.add(List.of(head));
    }

    public void row(Object... cells) {
        List<String> row = new ArrayList<>();
        for (Object cell : cells) {
            row.add(ControlCharacters.replaceAll(String.valueOf(cell)));
        }
        rows.add(row);
    }

    public <T> Table rows(Collection<T> items, Function<T, List<?>> cells) {
        items.forEach(item -> row(cells.apply(item).toArray()));
        return this;
    }

    /** Prints an empty line and the wrapped table, or nothing if the table has no rows. */
    public void printSection(PrintWriter out) {
        if (rows.size() > 1) {
            out.println();
            printWrapped(out);
        }
    }

    public void print(PrintWriter out) {
        out.println(String.join("\n", lines())); // one println for all lines, to save system calls
    }

    /** Prints the table with its last column wrapped, so that lines are not longer than {@link #WIDTH}. */
    public void printWrapped(PrintWriter out) {
        int last = rows.getFirst().size() - 1;
        int indent = 0;
        for (int column = 0; column < last; column++) {
            indent += width(column) + GAP.length();
        }
        Table wrapped = new Table(rows.getFirst().toArray(String[]::new));
        for (List<String> row : rows.subList(1, rows.size())) {
            String[] cells = row.toArray(new String[0]);
            for (String part : wrap(row.get(last), Math.max(MIN_TEXT_WIDTH, WIDTH - indent))) {
                cells[last] = part;
                wrapped.rows.add(List.of(cells));
                Arrays.fill(cells, "");
            }
        }
        wrapped.print(out);
    }

    /** Wraps text at spaces. A word that is longer than a line is not split. */
    private static List<String> wrap(String text, int width) {
        if (text.length() <= width && !text.startsWith(" ") && !text.endsWith(" ")) {
            return List.of(text);
        }
        List<String> lines = new ArrayList<>();
        StringBuilder line = new StringBuilder();
        for (String word : text.split(" ")) {
            if (!line.isEmpty() && line.length() + 1 + word.length() > width) {
                lines.add(line.toString());
                line.setLength(0);
            }
            line.append(line.isEmpty() ? "" : " ").append(word);
        }
        lines.add(line.toString());
        return lines;
    }

    public List<String> lines() {
        int columns = rows.getFirst().size();
        int[] widths = IntStream.range(0, columns).map(this::width).toArray();
        List<Boolean> numeric =
                IntStream.range(0, columns).mapToObj(this::isNumeric).toList();
        List<String> lines = new ArrayList<>();
        for (List<String> row : rows) {
            StringBuilder line = new StringBuilder();
            for (int column = 0; column < row.size(); column++) {
                int space = widths[column] - row.get(column).length();
                int before = numeric.get(column) ? space : 0;
                line.repeat(' ', before)
                        .append(row.get(column))
                        .repeat(' ', space - before)
                        .append(GAP);
            }
            lines.add(line.toString().stripTrailing());
        }
        return lines;
    }

    private int width(int column) {
        return rows.stream().mapToInt(row -> row.get(column).length()).max().orElse(0);
    }

    /** Whether all cells are numbers. Empty cells and dashes stand for missing numbers. */
    private boolean isNumeric(int column) {
        boolean hasNumber = false;
        for (List<String> row : rows.subList(1, rows.size())) {
            String cell = row.get(column);
            if (isNumber(cell)) {
                hasNumber = true;
            } else if (!cell.isEmpty() && !cell.equals("-")) {
                return false;
            }
        }
        return hasNumber;
    }

    private static boolean isNumber(String cell) {
        int end = 0;
        while (end < cell.length() && "0123456789.".indexOf(cell.charAt(end)) >= 0) {
            end++;
        }
        return end > 0
                && (end == cell.length() || UNIT.matcher(cell.substring(end)).matches());
    }
}
