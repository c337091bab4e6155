package io.weir.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.KeyTable.Row;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.TestFactory;

/**
 * Checks the manual's tables of configuration keys against the key declarations in the code. The tables must list all
 * keys in declaration order. Each table cell must start with the declared text for the key's meaning, default or range.
 */
final class DocumentedKeysTest {

    private static final Pattern TABLE = Pattern.compile("(?ms)^## ([A-Z-]+)\n(.*?)(?=^##|\\z)");
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `:.*$");

    @TestFactory
    Stream<DynamicTest> the_manual_has_a_matching_row_for_each_declared_key() throws IOException {
        Map<String, List<Row>> manualTables = TABLE.matcher(Files.readString(Path.of("docs/configuration.md")))
                .results()
                .collect(Collectors.toMap(table -> table.group(1), table -> rows(table.group(2))));
        return KeyTable.all().entrySet().stream()
                .map(table -> DynamicTest.dynamicTest(table.getKey(), () -> {
                    List<Row> documentedRows = manualTables.getOrDefault(table.getKey(), List.of());
                    assertThat(table.getValue())
                            .filteredOn(
                                    row -> documentedRows.stream().noneMatch(documented -> rowMatches(documented, row)))
                            .as("rows that " + table.getKey() + " in docs/configuration.md lacks")
                            .isEmpty();
                    assertThat(documentedRows)
                            .extracting(Row::key)
                            .isEqualTo(table.getValue().stream().map(Row::key).toList());
                }));
    }

    private static List<Row> rows(String table) {
        return ROW.matcher(table).results().map(line -> row(line.group())).toList();
    }

    private static Row row(String line) {
        String[] cells = line.substring(2, line.length() - 2).split(" \\| ", -1);
        return new Row(cells[0].replace("`", ""), cells[1], cells[2]);
    }

    private static boolean rowMatches(Row documented, Row declared) {
        return documented.key().equals(declared.key())
                && cellStartsWith(documented.meaning(), declared.meaning())
                && cellStartsWith(documented.defaultText(), expectedDefaultCell(declared));
    }

    /**
     * Returns the text that the manual must show for a key: its default and its allowed values. Omits the allowed
     * values of {@code :type}, because docs/health-checks.md lists them.
     */
    private static String expectedDefaultCell(Row declared) {
        return declared.key().equals(":type") ? declared.defaultText().replaceFirst(";.*", "") : declared.defaultText();
    }

    private static boolean cellStartsWith(String cell, String declared) {
        return cell.startsWith(declared) && cell.substring(declared.length()).matches("|[^\\w`].*");
    }
}
