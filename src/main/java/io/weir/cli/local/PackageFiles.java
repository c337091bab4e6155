package io.weir.cli.local;

import io.weir.cli.commands.Cli;
import io.weir.cli.render.ManualPages;
import io.weir.config.KeyTable;
import io.weir.dataplane.abi.Abi;
import io.weir.dataplane.abi.AbiCheck;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;

/** Generates a package's manual pages, shell completion and list of configuration keys at build time. */
public final class PackageFiles {

    private PackageFiles() {}

    /** @param arguments the output directory, followed by the path of the template for weir.edn */
    public static void main(String[] arguments) throws IOException {
        Path directory = Files.createDirectories(Path.of(arguments[0]));
        PrintWriter nullWriter = new PrintWriter(Writer.nullWriter());
        Cli cli = new Cli(new LocalServices(), nullWriter, nullWriter);
        for (Map.Entry<String, String> page : cli.manualPages().entrySet()) {
            Files.writeString(directory.resolve(page.getKey() + ".8"), page.getValue());
        }
        Files.writeString(directory.resolve("weir.bash"), cli.bashCompletion());
        Files.writeString(directory.resolve("weir.edn"), Files.readString(Path.of(arguments[1])) + keyReference());
        Files.writeString(directory.resolve("weir.edn.5"), manualPage());
        AbiCheck.requireHash(Abi.HASH);
        Files.writeString(directory.resolve("tables"), Abi.HASH + "\n");
    }

    private static String manualPage() {
        StringBuilder page =
                new StringBuilder(".TH WEIR.EDN 5\n.SH NAME\nweir.edn \\- configuration of weir(8)\n.SH DESCRIPTION\n"
                        + "The file is EDN: {:proxies [PROXY ...] :settings {...}}. weir\\-check(8) finds its errors.\n"
                        + ":listen :port is the key :port of the map at :listen.\n");
        KeyTable.all().forEach((heading, rows) -> {
            page.append(".SH ").append(heading).append('\n');
            for (var row : rows) {
                ManualPages.item(page, ManualPages.bold(row.key()), row.meaning() + " (" + row.defaultText() + ")");
            }
        });
        return page + ".SH FILES\n/etc/weir/weir.edn\n.br\n/usr/share/doc/weir/docs/configuration.md\n"
                + ".SH SEE ALSO\n.BR weir (8)\n";
    }

    static String keyReference() {
        StringBuilder text = new StringBuilder();
        KeyTable.all().forEach((heading, rows) -> {
            text.append(";;\n;; ").append(heading).append('\n');
            int width = rows.stream().mapToInt(row -> row.key().length()).max().orElse(0);
            for (var row : rows) {
                String meaning = row.meaning() + " (" + row.defaultText() + ")";
                text.append((";;   %-" + width + "s  %s\n").formatted(row.key(), meaning.replace("`", "")));
            }
        });
        return text.toString();
    }
}
