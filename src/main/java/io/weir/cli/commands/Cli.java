package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ExitCode;
import io.weir.cli.LogLines;
import io.weir.cli.LogSetup;
import io.weir.cli.commands.UsageProblem.InvalidValue;
import io.weir.cli.demo.DemoClient;
import io.weir.cli.demo.DemoServer;
import io.weir.cli.render.ManualPages;
import io.weir.cli.render.Table;
import java.io.PrintWriter;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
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
import picocli.CommandLine.Model.UsageMessageSpec;
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/** Parses a command line, runs its command, and turns every failure into a one-line message and an exit code. */
public record Cli(CommandServices services, PrintWriter out, PrintWriter err) {

    /** @param section the heading under which {@code weir --help} lists the command */
    private record HelpEntry(String section, String name, Supplier<Object> command) {}

    private static final List<HelpEntry> COMMANDS = List.of(
            new HelpEntry("Set up", "setup", SetupCommand::new),
            new HelpEntry("Set up", "import", ImportCommand::new),
            new HelpEntry("Set up", "backend", BackendCommand::new),
            new HelpEntry("Set up", "demo", DemoCommand::new),
            new HelpEntry("Run", "check", CheckCommand::new),
            new HelpEntry("Run", "run", RunCommand::new),
            new HelpEntry("Run", "reload", ReloadCommand::new),
            new HelpEntry("Run", "detach", DetachCommand::new),
            new HelpEntry("Monitor", "status", StatusCommand::new),
            new HelpEntry("Monitor", "ready", ReadyCommand::new),
            new HelpEntry("Monitor", "top", TopCommand::new),
            new HelpEntry("Monitor", "connections", ConnectionsCommand::new),
            new HelpEntry("Troubleshoot", "doctor", DoctorCommand::new),
            new HelpEntry("Troubleshoot", "explain", ExplainCommand::new),
            new HelpEntry("Troubleshoot", "trace", TraceCommand::new),
            new HelpEntry("Manage targets", "health", HealthCommand::new),
            new HelpEntry("Manage targets", "drain", DrainCommand::new),
            new HelpEntry("Manage targets", "undrain", UndrainCommand::new),
            new HelpEntry("Manage targets", "rebalance", RebalanceCommand::new),
            new HelpEntry("Manage targets", "persistence", PersistenceCommand::new),
            new HelpEntry("Change the configuration of all nodes", "edit", RevisionCommands.Edit::new),
            new HelpEntry("Change the configuration of all nodes", "apply", RevisionCommands.Apply::new),
            new HelpEntry("Change the configuration of all nodes", "target", TargetCommand::new),
            new HelpEntry("Change the configuration of all nodes", "confirm", RevisionCommands.Confirm::new),
            new HelpEntry("Change the configuration of all nodes", "history", RevisionCommands.History::new),
            new HelpEntry("Change the configuration of all nodes", "rollback", RevisionCommands.Rollback::new),
            new HelpEntry("Manage the cluster", "cluster", ClusterCommand::new),
            new HelpEntry("Manage the cluster", "standby", StandbyCommand::new));

    public int run(String... arguments) {
        List<String> args = List.of(arguments);
        if (args.size() == 3
                && args.subList(0, 2).equals(List.of("run", "-c"))
                && args.get(2).matches("/[\\w./-]+")) {
            return runService(Path.of(args.get(2)));
        }
        boolean verbose = args.contains("-v") || args.contains("--verbose");
        if (verbose) {
            LogSetup.enableVerbose();
        }
        Map<String, Supplier<Object>> commands = commands();
        String[] reordered =
                ArgumentOrder.reorder(arguments, commands.keySet(), () -> new CommandLine(new WeirCommand(services)));
        if (reordered.length > 0 && commands.containsKey(reordered[0])) {
            commands.keySet().retainAll(Set.of(reordered[0])); // build only the requested command, to start faster
            if (reordered[0].equals("run")) {
                services.preload();
            }
        }
        return commandLine(verbose, commands).execute(reordered);
    }

    /** Runs the command line of the systemd service without picocli, whose setup delays the start of forwarding. */
    private int runService(Path config) {
        services.preload();
        try {
            RunCommand.run(services, RunOptions.of(config));
            return ExitCode.DONE;
        } catch (InterruptedException | RuntimeException e) {
            return reportFailure(e, false);
        }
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
        COMMANDS.forEach(entry -> commands.put(entry.name(), entry.command()));
        commands.put("demo-server", DemoServer::new);
        commands.put("demo-client", DemoClient.Arguments::new);
        return commands;
    }

    private static String commandList(Help help) {
        StringBuilder list = new StringBuilder();
        String section = "";
        for (HelpEntry entry : COMMANDS) {
            if (!entry.section().equals(section)) {
                section = entry.section();
                list.append('\n').append(section).append(":\n");
            }
            Help command = Objects.requireNonNull(help.subcommands().get(entry.name()));
            list.append("  %-13s%s\n".formatted(entry.name(), ManualPages.summary(command.commandSpec())));
        }
        return list.toString();
    }

    private CommandLine commandLine(boolean verbose, Map<String, Supplier<Object>> commands) {
        CommandLine parser = new CommandLine(new WeirCommand(services));
        commands.forEach((name, command) -> parser.addSubcommand(name, command.get()));
        parser.registerConverter(Path.class, Cli::parsePath);
        parser.registerConverter(Integer.class, Cli::parseInteger);
        parser.registerConverter(int.class, Cli::parseInteger);
        parser.registerConverter(double.class, Cli::parseDecimal);
        parser.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, Cli::commandList);
        parser.setUsageHelpWidth(Table.WIDTH);
        parser.setOut(out);
        parser.setErr(err);
        parser.setExecutionStrategy(Cli::execute);
        parser.setParameterExceptionHandler((exception, arguments) -> {
            printProblem(UsageProblem.of(exception, errors(commandLine(false, commands), arguments)));
            return ExitCode.USAGE;
        });
        parser.setExecutionExceptionHandler((exception, _, _) -> reportFailure(exception, verbose));
        return parser;
    }

    private static int execute(ParseResult parsed) {
        List<String> unknown = parsed.unmatched().stream()
                .filter(arg -> !ArgumentOrder.isBuiltIn(arg))
                .toList();
        if (!unknown.isEmpty()) {
            throw new UnmatchedArgumentException(parsed.commandSpec().commandLine(), unknown);
        }
        // Escape control characters in the output. Help text is exempt: it is trusted and needs its colour codes.
        if (parsed.hasSubcommand() && !isHelpRequested(parsed)) {
            CommandLine parser = parsed.commandSpec().commandLine();
            parser.setOut(ControlCharacters.escaping(parser.getOut()));
            parser.setErr(ControlCharacters.escaping(parser.getErr()));
        }
        return new CommandLine.RunLast().execute(parsed);
    }

    private static boolean isHelpRequested(ParseResult parsed) {
        return parsed.asCommandLineList().stream()
                .anyMatch(parser ->
                        parser.isUsageHelpRequested() || parser.getCommandSpec().helpCommand());
    }

    /** picocli throws only the first error, so this method parses the command line again to find all errors. */
    private static Stream<Exception> errors(CommandLine lenientParser, String... arguments) {
        collectErrors(lenientParser);
        return Stream.iterate(lenientParser.parseArgs(arguments), Objects::nonNull, ParseResult::subcommand)
                .flatMap(result -> result.errors().stream());
    }

    private static void collectErrors(CommandLine parser) {
        parser.getCommandSpec().parser().collectErrors(true);
        parser.getSubcommands().values().forEach(Cli::collectErrors);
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
            throw new InvalidValue("the file name is empty");
        }
        try {
            return Path.of(text);
        } catch (InvalidPathException e) {
            throw new InvalidValue("the file name cannot be encoded in this locale: start weir with LC_ALL=C.UTF-8");
        }
    }

    /** Rejects a leading zero, because the user may have meant an octal number. */
    private static int parseInteger(String text) {
        if (text.matches("-?(0|[1-9][0-9]{0,8})")) {
            return Integer.parseInt(text);
        }
        throw new InvalidValue("'" + text + "' is not a whole number: write digits only, as in 30");
    }

    /** Rejects forms such as 1e3, 1f and NaN, which Java's own parser accepts. */
    private static double parseDecimal(String text) {
        if (text.matches("-?[0-9]{1,9}(\\.[0-9]{1,9})?")) {
            return Double.parseDouble(text);
        }
        throw new InvalidValue("'" + text + "' is not a number: write it as in 0.5");
    }
}
