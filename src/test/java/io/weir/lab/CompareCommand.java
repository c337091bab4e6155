// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.config.importer.Import;
import io.weir.lab.ImportComparison.Finding;
import io.weir.lab.ImportComparison.Result;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** {@code ./weir compare FILE…}: prints the result of an {@link ImportComparison} for each file. */
public final class CompareCommand {

    private static final int EXIT_UNREPORTED = 1;
    private static final int EXIT_NOT_COMPARED = 2;
    private static final String ROW_FORMAT = "%6s %9s %6s %5s %7s  %s";

    private CompareCommand() {}

    public static void main(String[] files) {
        if (files.length == 0 || files[0].startsWith("-")) {
            System.err.println("usage: sudo ./weir compare FILE...   (files of HAProxy or nginx)");
            System.exit(EXIT_NOT_COMPARED);
        }
        Runtime.getRuntime().addShutdownHook(new Thread(Lab::removeAll));
        List<String> table = new ArrayList<>(
                List.of(ROW_FORMAT.formatted("import", "questions", "served", "named", "unnamed", "file")));
        int status = 0;
        for (String file : files) {
            System.out.println(file);
            try {
                ImportComparison comparison = new ImportComparison(Path.of(file));
                Result result = comparison.run(text -> text);
                result.findings().forEach(finding -> System.out.println(format(finding)));
                int unreported = result.unreported().size();
                table.add(ROW_FORMAT.formatted(
                        comparison.hasBreakingDifferences() ? 1 : 0,
                        result.requests(),
                        result.served(),
                        result.findings().size() - unreported,
                        unreported,
                        file));
                status = unreported > 0 ? EXIT_UNREPORTED : status;
            } catch (Exception | AssertionError failed) {
                boolean isExpected = failed instanceof ImportComparison.NotComparedException
                        || failed instanceof Import.UnreadableException;
                System.out.println("  not compared: " + (isExpected ? failed.getMessage() : failed));
                table.add(ROW_FORMAT.formatted("-", "-", "-", "-", "-", file + " (not compared)"));
                status = status == 0 ? EXIT_NOT_COMPARED : status;
            }
        }
        System.out.println();
        table.forEach(System.out::println);
        System.exit(status);
    }

    private static String format(Finding finding) {
        String verdict = finding.warnings().isEmpty()
                ? "NOT NAMED"
                : finding.warnings().stream()
                        .map(note -> note.effect().name().toLowerCase(Locale.ROOT) + ", line " + note.line())
                        .collect(Collectors.joining("; ", "named (", ")"));
        return "  %s: %s: the original %s, Weir %s"
                .formatted(verdict, finding.subject(), finding.original(), finding.weir());
    }
}
