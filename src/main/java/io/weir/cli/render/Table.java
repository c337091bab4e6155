package io.weir.cli.render;

import io.weir.cli.ControlCharacters;
import java.io.PrintWriter;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.function.Function;
import java.util.regex.Pattern;

/** A table of text. Each column is as wide as its longest cell, and numbers are aligned to the right. */
public final class Table {

    /** The usual width of a terminal. */
    public static final int WIDTH = 80;

    /** The minimum width of a column with wrapped text. A narrower column would fit only one word per line. */
    private static final int MIN_TEXT_WIDTH = 24;

    private static final int COLUMN_GAP = 2;

    private static final Pattern UNIT = Pattern.compile(" ?[kMGT]");

    private final List<String[]> rows = new ArrayList<>();

    public Table(String... headings) {
        rows.add(headings.clone());
    }

    public void row(Object... cells) {
        String[] row = new String[cells.length];
        for (int column = 0; column < cells.length; column++) {
            row[column] = ControlCharacters.replaceAll(String.valueOf(cells[column]));
        }
        rows.add(row);
    }

    public <T> Table rows(Collection<T> items, Function<T, List<?>> cells) {
        items.forEach(item -> row(cells.apply(item).toArray()));
        return this;
    }

    public void printSection(PrintWriter out) {
        if (rows.size() > 1) {
            out.println();
            printWrapped(out);
        }
    }

    public void print(PrintWriter out) {
        out.println(String.join("\n", lines())); // one println for all lines, to save system calls
    }

    public void printWrapped(PrintWriter out) {
        out.println(String.join("\n", wrappedLines()));
    }

    List<String> wrappedLines() {
        int last = rows.getFirst().length - 1;
        int available = WIDTH;
        for (int column = 0; column < last; column++) {
            available -= width(column) + COLUMN_GAP;
        }
        Table wrapped = new Table(rows.getFirst());
        int width = Math.max(MIN_TEXT_WIDTH, available);
        for (int index = 1; index < rows.size(); index++) {
            String[] row = rows.get(index);
            if (row[last].length() <= width && !row[last].startsWith(" ") && !row[last].endsWith(" ")) {
                wrapped.rows.add(row);
                continue;
            }
            String[] cells = row.clone();
            for (String part : wrap(row[last], width)) {
                cells[last] = part;
                wrapped.rows.add(cells.clone());
                Arrays.fill(cells, "");
            }
        }
        return wrapped.lines();
    }

    private static List<String> wrap(String text, int width) {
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
        int columns = rows.getFirst().length;
        int[] widths = new int[columns];
        boolean[] numeric = new boolean[columns];
        for (int column = 0; column < columns; column++) {
            widths[column] = width(column);
            numeric[column] = isNumeric(column);
        }
        // Copying the cells into a line of spaces is several times faster than appending each cell and its padding.
        char[] line = new char[Arrays.stream(widths).sum() + columns * COLUMN_GAP];
        List<String> lines = new ArrayList<>();
        for (String[] row : rows) {
            Arrays.fill(line, ' ');
            for (int column = 0, start = 0; column < row.length; start += widths[column++] + COLUMN_GAP) {
                int length = row[column].length();
                row[column].getChars(0, length, line, numeric[column] ? start + widths[column] - length : start);
            }
            lines.add(new String(line).stripTrailing());
        }
        return lines;
    }

    private int width(int column) {
        int width = 0;
        for (String[] row : rows) {
            width = Math.max(width, row[column].length());
        }
        return width;
    }

    /** Whether a column contains only numbers, ignoring empty cells and dashes. */
    private boolean isNumeric(int column) {
        boolean hasNumber = false;
        for (String[] row : rows.subList(1, rows.size())) {
            String cell = row[column];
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
