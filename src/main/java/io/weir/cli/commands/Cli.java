package io.weir.cli.commands;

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
    private record Listed(String section, String name, Supplier<Object> command) {}

    private static final List<Listed> COMMANDS = List.of(
            new Listed("Set up", "setup", SetupCommand::new),
            new Listed("Set up", "import", ImportCommand::new),
            new Listed("Set up", "backend", BackendCommand::new),
            new Listed("Set up", "demo", DemoCommand::new),
            new Listed("Run", "check", CheckCommand::new),
            new Listed("Run", "run", RunCommand::new),
            new Listed("Run", "reload", ReloadCommand::new),
            new Listed("Run", "detach", DetachCommand::new),
            new Listed("Monitor", "status", StatusCommand::new),
            new Listed("Monitor", "ready", ReadyCommand::new),
            new Listed("Monitor", "top", TopCommand::new),
            new Listed("Monitor", "connections", ConnectionsCommand::new),
            new Listed("Troubleshoot", "doctor", DoctorCommand::new),
            new Listed("Troubleshoot", "explain", ExplainCommand::new),
            new Listed("Troubleshoot", "trace", TraceCommand::new),
            new Listed("Manage targets", "health", HealthCommand::new),
            new Listed("Manage targets", "drain", DrainCommand::new),
            new Listed("Manage targets", "undrain", UndrainCommand::new),
            new Listed("Manage targets", "rebalance", RebalanceCommand::new),
            new Listed("Manage targets", "persistence", PersistenceCommand::new),
            new Listed("Change the configuration of all nodes", "edit", RevisionCommands.Edit::new),
            new Listed("Change the configuration of all nodes", "apply", RevisionCommands.Apply::new),
            new Listed("Change the configuration of all nodes", "target", TargetCommand::new),
            new Listed("Change the configuration of all nodes", "confirm", RevisionCommands.Confirm::new),
            new Listed("Change the configuration of all nodes", "history", RevisionCommands.History::new),
            new Listed("Change the configuration of all nodes", "rollback", RevisionCommands.Rollback::new),
            new Listed("Manage the cluster", "cluster", ClusterCommand::new),
            new Listed("Manage the cluster", "standby", StandbyCommand::new));

    public int run(String... arguments) {
        List<String> words = List.of(arguments);
        boolean verbose = words.contains("-v") || words.contains("--verbose");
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
        COMMANDS.forEach(listed -> commands.put(listed.name(), listed.command()));
        commands.put("demo-server", DemoServer::new);
        commands.put("demo-client", DemoClient.Arguments::new);
        return commands;
    }

    private static String commandList(Help help) {
        StringBuilder list = new StringBuilder();
        String section = "";
        for (Listed listed : COMMANDS) {
            if (!listed.section().equals(section)) {
                section = listed.section();
                list.append('\n').append(section).append(":\n");
            }
            Help command = Objects.requireNonNull(help.subcommands().get(listed.name()));
            list.append("  %-13s%s\n".formatted(listed.name(), ManualPages.summary(command.commandSpec())));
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
        line.setExecutionExceptionHandler((exception, _, _) -> reportFailure(exception, verbose));
        return line;
    }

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

    /** picocli throws only the first error, so this method parses the command line again to find all errors. */
    private static Stream<Exception> errors(CommandLine lenientParser, String... arguments) {
        collectErrors(lenientParser);
        return Stream.iterate(lenientParser.parseArgs(arguments), Objects::nonNull, ParseResult::subcommand)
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

    /** Rejects a leading zero, because the user may have meant an octal number. */
    private static int parseInteger(String text) {
        if (text.matches("-?(0|[1-9][0-9]{0,8})")) {
            return Integer.parseInt(text);
        }
        throw new WrongValue("'" + text + "' is not a whole number: write digits only, as in 30");
    }

    /** Rejects forms such as 1e3, 1f and NaN, which Java's own parser accepts. */
    private static double parseDecimal(String text) {
        if (text.matches("-?[0-9]{1,9}(\\.[0-9]{1,9})?")) {
            return Double.parseDouble(text);
        }
        throw new WrongValue("'" + text + "' is not a number: write it as in 0.5");
    }
}
