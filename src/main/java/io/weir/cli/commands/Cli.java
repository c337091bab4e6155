package io.weir.cli.commands;

import static java.util.Map.entry;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ExitCode;
import io.weir.cli.LogLines;
import io.weir.cli.LogSetup;
import io.weir.cli.commands.UsageProblem.WrongValue;
import io.weir.cli.demo.DemoClient;
import io.weir.cli.demo.DemoServer;
import io.weir.cli.render.ManualPages;
import io.weir.cli.render.Table;
import java.io.PrintWriter;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import picocli.AutoComplete;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/** Parses a command line, runs its command, and turns every failure into a one-line message and an exit code. */
public record Cli(CommandServices services, PrintWriter out, PrintWriter err) {

    /** A section of {@code weir --help}, with its commands by name. */
    private record Group(String heading, List<Map.Entry<String, Supplier<Object>>> commands) {}

    private static final List<Group> GROUPS = List.of(
            new Group(
                    "Set up",
                    List.of(
                            entry("setup", SetupCommand::new),
                            entry("import", ImportCommand::new),
                            entry("backend", BackendCommand::new),
                            entry("demo", DemoCommand::new))),
            new Group(
                    "Run",
                    List.of(
                            entry("check", CheckCommand::new),
                            entry("run", RunCommand::new),
                            entry("reload", ReloadCommand::new),
                            entry("detach", DetachCommand::new))),
            new Group(
                    "Monitor",
                    List.of(
                            entry("status", StatusCommand::new),
                            entry("ready", ReadyCommand::new),
                            entry("top", TopCommand::new),
                            entry("connections", ConnectionsCommand::new))),
            new Group(
                    "Troubleshoot",
                    List.of(
                            entry("doctor", DoctorCommand::new),
                            entry("explain", ExplainCommand::new),
                            entry("trace", TraceCommand::new))),
            new Group(
                    "Manage targets",
                    List.of(
                            entry("health", HealthCommand::new),
                            entry("drain", DrainCommand::new),
                            entry("undrain", UndrainCommand::new),
                            entry("rebalance", RebalanceCommand::new),
                            entry("persistence", PersistenceCommand::new))),
            new Group(
                    "Change the configuration of all nodes",
                    List.of(
                            entry("edit", EditCommand::new),
                            entry("apply", ApplyCommand::new),
                            entry("target", TargetCommand::new),
                            entry("confirm", ConfirmCommand::new),
                            entry("history", HistoryCommand::new),
                            entry("rollback", RollbackCommand::new))),
            new Group(
                    "Manage the cluster",
                    List.of(entry("cluster", ClusterCommand::new), entry("standby", StandbyCommand::new))));

    /** Runs a command line, and returns one of the {@link ExitCode} values. */
    public int run(String... arguments) {
        boolean verbose = Arrays.asList(arguments).contains("-v")
                || Arrays.asList(arguments).contains("--verbose");
        if (verbose) {
            LogSetup.beVerbose();
        }
        Map<String, Supplier<Object>> commands = commands();
        String[] arranged =
                CommandFirst.arrange(arguments, commands.keySet(), () -> new CommandLine(new WeirCommand(services)));
        if (arranged.length > 0 && commands.containsKey(arranged[0])) {
            commands.keySet().retainAll(Set.of(arranged[0])); // build only the requested command, to start faster
            if (arranged[0].equals("run")) {
                services.expectStart();
            }
        }
        return commandLine(verbose, commands).execute(arranged);
    }

    public Map<String, String> manualPages() {
        return new ManualPages(commandLine(false, commands())).pages();
    }

    public String bashCompletion() {
        return AutoComplete.bash("weir", commandLine(false, commands()))
                .replaceFirst("^#!.*\n", ""); // remove the shebang line, because bash sources this script
    }

    private static Map<String, Supplier<Object>> commands() {
        Map<String, Supplier<Object>> commands = new LinkedHashMap<>();
        GROUPS.forEach(
                group -> group.commands().forEach(command -> commands.put(command.getKey(), command.getValue())));
        commands.put("demo-server", DemoServer::new);
        commands.put("demo-client", DemoClient.Arguments::new);
        return commands;
    }

    private static String commandList(Help help) {
        StringBuilder list = new StringBuilder();
        Map<String, Help> commands = help.subcommands();
        for (Group group : GROUPS) {
            list.append('\n').append(group.heading()).append(":\n");
            for (Map.Entry<String, Supplier<Object>> command : group.commands()) {
                CommandSpec spec =
                        Objects.requireNonNull(commands.get(command.getKey())).commandSpec();
                list.append("  %-13s%s\n".formatted(spec.name(), ManualPages.summary(spec)));
            }
        }
        return list.toString();
    }

    private CommandLine commandLine(boolean verbose, Map<String, Supplier<Object>> commands) {
        CommandLine line = new CommandLine(new WeirCommand(services));
        commands.forEach((name, command) -> line.addSubcommand(name, command.get()));
        line.registerConverter(Path.class, Cli::parsePath);
        line.registerConverter(Integer.class, Cli::parseInteger);
        line.registerConverter(int.class, Cli::parseInteger);
        line.registerConverter(double.class, Cli::parseDecimal);
        line.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, Cli::commandList);
        line.setUsageHelpWidth(Table.WIDTH);
        line.setOut(out);
        line.setErr(err);
        line.setExecutionStrategy(Cli::execute);
        line.setParameterExceptionHandler((exception, arguments) -> {
            printProblem(UsageProblem.of(exception, errors(commandLine(false, commands), arguments)));
            return ExitCode.USAGE;
        });
        line.setExecutionExceptionHandler((exception, ignored, ignoredToo) -> reportFailure(exception, verbose));
        return line;
    }

    /** Runs the command. Checks for unknown commands here, as picocli skips that check with --help or --version. */
    private static int execute(ParseResult parsed) {
        List<String> unknown = parsed.unmatched().stream()
                .filter(word -> !CommandFirst.isBuiltIn(word))
                .toList();
        if (!unknown.isEmpty()) {
            throw new UnmatchedArgumentException(parsed.commandSpec().commandLine(), unknown);
        }
        // Escape control characters in the output. Help text is exempt: it is trusted and needs its colour codes.
        if (parsed.hasSubcommand() && !asksForHelp(parsed)) {
            CommandLine line = parsed.commandSpec().commandLine();
            line.setOut(ControlCharacters.escaping(line.getOut()));
            line.setErr(ControlCharacters.escaping(line.getErr()));
        }
        return new CommandLine.RunLast().execute(parsed);
    }

    private static boolean asksForHelp(ParseResult parsed) {
        return parsed.asCommandLineList().stream()
                .anyMatch(line ->
                        line.isUsageHelpRequested() || line.getCommandSpec().helpCommand());
    }

    /** Collects all errors of a command line, because picocli throws only the first one. */
    private static Stream<Exception> errors(CommandLine lenientParser, String... arguments) {
        collectErrors(lenientParser);
        return Stream.iterate(
                        lenientParser.parseArgs(arguments),
                        Objects::nonNull,
                        result -> result.hasSubcommand() ? result.subcommand() : null)
                .flatMap(result -> result.errors().stream());
    }

    private static void collectErrors(CommandLine line) {
        line.getCommandSpec().parser().collectErrors(true);
        line.getSubcommands().values().forEach(Cli::collectErrors);
    }

    private int reportFailure(Exception exception, boolean verbose) {
        if (verbose) {
            exception.printStackTrace(ControlCharacters.escaping(err));
        }
        if (exception instanceof CommandFailure failure) {
            failure.problems().forEach(this::printProblem);
            return failure.exitCode();
        }
        printProblem(firstLine(exception) + (verbose ? "" : " (unexpected; -v shows where)"));
        return ExitCode.FAILED;
    }

    private void printProblem(String problem) {
        err.println(LogLines.formatProblem("weir: " + ControlCharacters.replaceInLines(problem)));
        err.flush();
    }

    static String firstLine(Exception exception) {
        String message = exception.getMessage();
        return message == null || message.isBlank()
                ? exception.getClass().getSimpleName()
                : message.lines().findFirst().orElse("");
    }

    private static Path parsePath(String text) {
        if (text.isBlank()) {
            throw new WrongValue("the file name is empty");
        }
        try {
            return Path.of(text);
        } catch (InvalidPathException invalid) {
            throw new WrongValue("the file name cannot be encoded in this locale: start weir with LC_ALL=C.UTF-8");
        }
    }

    /** Parses a decimal integer. A leading zero is rejected, because the user may have meant an octal number. */
    private static int parseInteger(String text) {
        if (text.matches("-?(0|[1-9][0-9]{0,8})")) {
            return Integer.parseInt(text);
        }
        throw new WrongValue("'" + text + "' is not a whole number: write digits only, as in 30");
    }

    /** Parses a plain decimal number. Rejects forms such as 1e3, 1f and NaN, which Java's own parser accepts. */
    private static double parseDecimal(String text) {
        if (text.matches("-?[0-9]{1,9}(\\.[0-9]{1,9})?")) {
            return Double.parseDouble(text);
        }
        throw new WrongValue("'" + text + "' is not a number: write it as in 0.5");
    }
}
