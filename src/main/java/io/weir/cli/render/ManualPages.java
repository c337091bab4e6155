package io.weir.cli.render;

import io.weir.node.Version;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Help.Ansi;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Generates the manual pages of the program and of each command from their help texts, in the format of man(7). */
public record ManualPages(CommandLine program) {

    private static final String FILES = """
        /etc/weir/weir.edn  The configuration, see weir.edn(5). The service runs it, and it is the default of -c for every command but run.
        /etc/weir/api-key  The key of the admin API, which the package enables on 127.0.0.1:8081. Root and the group weir can read it.
        /etc/weir/keyring  The keys of the cluster, the same on all nodes.
        /var/lib/weir  The node's id, drains, forced health, revisions and the DNS cache.
        /var/log/weir/access.log  The access log, once :access-log is enabled. The node's own log is in the journal.
        /run/weir  Readiness, locks, and keepalived's FIFO.
        /sys/fs/bpf/weir  The pinned data path, which keeps forwarding while the node is stopped.
        /usr/share/doc/weir  The manual: README.md lists the pages in docs. To diagnose a problem, begin with docs/troubleshooting.md.
        /usr/share/weir  Alert rules for Prometheus, and a dashboard for Grafana.
        """;

    public Map<String, String> pages() {
        Map<String, String> pages = new TreeMap<>();
        pages.put("weir", page("weir", program));
        commands().forEach(subcommand -> pages.put(name(subcommand), page(name(subcommand), subcommand)));
        return pages;
    }

    private Stream<CommandLine> commands() {
        return program.getSubcommands().values().stream()
                .filter(subcommand ->
                        !subcommand.getCommandSpec().usageMessage().hidden());
    }

    private static String name(CommandLine subcommand) {
        return "weir-" + subcommand.getCommandName();
    }

    private String page(String name, CommandLine command) {
        CommandSpec spec = command.getCommandSpec();
        StringBuilder page = new StringBuilder();
        page.append(".TH %s 8 \"\" \"%s\"\n".formatted(name.toUpperCase(Locale.ROOT), escape(Version.text())));
        page.append(".SH NAME\n%s \\- %s\n".formatted(name, escape(summary(spec).replaceFirst("\\.$", ""))));
        page.append(".SH SYNOPSIS\n.nh\n.ad l\n%s\n.ad b\n.hy\n".formatted(escape(synopsis(command))));
        page.append(".SH DESCRIPTION\n").append(paragraphs(spec.usageMessage().description()));
        section(page, "OPTIONS", spec.options().stream().filter(option -> !option.hidden()), ManualPages::names);
        section(page, "ARGUMENTS", spec.positionalParameters().stream(), ArgSpec::paramLabel);
        if (command == program) {
            page.append(".SH COMMANDS\n");
            commands().forEach(child -> item(page, bold(child.getCommandName()), summary(child.getCommandSpec())));
        }
        if (spec.usageMessage().footer().length > 0) {
            page.append(".SH NOTES\n").append(paragraphs(spec.usageMessage().footer()));
        }
        if (command == program) {
            page.append(".SH FILES\n");
            FILES.lines()
                    .map(line -> line.split(" {2}"))
                    .forEach(file -> item(page, "\\fI" + escape(file[0]) + "\\fR", file[1]));
        }
        return page + ".SH SEE ALSO\n" + (command == program ? otherPages() : ".BR weir (8)") + "\n";
    }

    private String otherPages() {
        return commands()
                .map(subcommand -> ".BR " + escape(name(subcommand)) + " (8)")
                .collect(Collectors.joining(",\n", ".BR weir.edn (5),\n", ""));
    }

    private static <T extends ArgSpec> void section(
            StringBuilder page, String title, Stream<T> arguments, Function<T, String> name) {
        List<T> all = arguments.toList();
        if (!all.isEmpty()) {
            page.append(".SH ").append(title).append('\n');
            all.forEach(argument -> item(page, bold(name.apply(argument)), String.join(" ", argument.description())));
        }
    }

    public static String bold(String plain) {
        return "\\fB" + escape(plain) + "\\fR";
    }

    public static void item(StringBuilder page, String name, String description) {
        page.append(".TP\n")
                .append(name)
                .append('\n')
                .append(escape(description))
                .append('\n');
    }

    private static String names(OptionSpec option) {
        String names = String.join(", ", option.names());
        return option.arity().max() == 0 ? names : names + "=" + option.paramLabel();
    }

    private static String synopsis(CommandLine command) {
        return command.getHelp().synopsis(0).replaceAll("\\s+", " ").strip();
    }

    public static String summary(CommandSpec spec) {
        String description = String.join("\n", spec.usageMessage().description());
        return description.split("\n\n")[0].replace('\n', ' ').strip();
    }

    /** Formats lines for roff. Indented lines are enclosed in .nf and .fi, so that roff does not reflow them. */
    private static String paragraphs(String... lines) {
        StringBuilder page = new StringBuilder();
        boolean isIndented = false;
        for (String line : String.join("\n", lines).strip().split("\n")) {
            if (line.startsWith(" ") != isIndented) {
                isIndented = !isIndented;
                page.append(isIndented ? ".nf\n" : ".fi\n");
            }
            page.append(line.isBlank() ? ".PP" : escape(line)).append('\n');
        }
        return page.append(isIndented ? ".fi\n" : "").toString();
    }

    /** Escapes text for man(7), so that hyphens stay ASCII and no line is read as a roff request. */
    static String escape(String plain) {
        String escaped = Ansi.OFF
                .string(plain)
                .replace("\\", "\\e")
                .replace("-", "\\-")
                .replace("%%", "%")
                .replace("`", "");
        return escaped.replaceAll("(?m)^(?=[.'])", "\\\\&");
    }
}
