package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ExitCode;
import io.weir.cli.LogLines;
import io.weir.cli.LogSetup;
import io.weir.cli.demo.DemoClient;
import io.weir.cli.demo.DemoServer;
import io.weir.cli.render.ManualPages;
import io.weir.cli.render.Table;
import java.io.PrintWriter;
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
import picocli.CommandLine.ParseResult;
import picocli.CommandLine.UnmatchedArgumentException;

/** Parses a command line, runs its command, and turns every failure into a one-line message and an exit code. */
public final class Cli {

    private final CommandServices services;
    private final PrintWriter out;
    private final PrintWriter err;

    public Cli(CommandServices services, PrintWriter out, PrintWriter err) {
        this.services = services;
        this.out = out;
        this.err = err;
    }

    /**
     * Runs a command line.
     *
     * @return the exit code, one of {@link ExitCode}
     */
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
            commands.keySet().retainAll(Set.of(arranged[0])); // building the other commands would slow the start
            if (arranged[0].equals("run")) {
                services.expectStart();
            }
        }
        return commandLine(verbose, commands).execute(arranged);
    }

    /** The names of the commands that the help shows. */
    List<String> verbs() {
        return commandLine(false).getSubcommands().entrySet().stream()
                .filter(verb -> !verb.getValue().getCommandSpec().usageMessage().hidden())
                .map(Map.Entry::getKey)
                .toList();
    }

    /** The manual pages of the program and its verbs, by name. */
    public Map<String, String> manualPages() {
        return new ManualPages(commandLine(false)).pages();
    }

    /** The program's completion for bash. */
    public String bashCompletion() {
        return AutoComplete.bash("weir", commandLine(false)).replaceFirst("^#!.*\n", ""); // the script is sourced, not executed
    }

    /** The commands by name, in the order of the help. */
    private Map<String, Supplier<Object>> commands() {
        Map<String, Supplier<Object>> commands = new LinkedHashMap<>();
        commands.put("run", RunCommand::new);
        commands.put("setup", SetupCommand::new);
        commands.put("import", ImportCommand::new);
        commands.put("backend", BackendCommand::new);
        commands.put("check", CheckCommand::new);
        commands.put("doctor", DoctorCommand::new);
        commands.put("status", StatusCommand::new);
        commands.put("ready", ReadyCommand::new);
        commands.put("health", HealthCommand::new);
        commands.put("drain", DrainCommand::new);
        commands.put("undrain", UndrainCommand::new);
        commands.put("connections", ConnectionsCommand::new);
        commands.put("explain", ExplainCommand::new);
        commands.put("trace", TraceCommand::new);
        commands.put("persistence", PersistenceCommand::new);
        commands.put("top", TopCommand::new);
        commands.put("cluster", ClusterCommand::new);
        commands.put("standby", StandbyCommand::new);
        commands.put("reload", ReloadCommand::new);
        commands.put("apply", ApplyCommand::new);
        commands.put("edit", EditCommand::new);
        commands.put("target", TargetCommand::new);
        commands.put("confirm", ConfirmCommand::new);
        commands.put("history", HistoryCommand::new);
        commands.put("rollback", RollbackCommand::new);
        commands.put("detach", DetachCommand::new);
        commands.put("demo", DemoCommand::new);
        commands.put("demo-server", DemoServer::new);
        commands.put("demo-client", DemoClient.Arguments::new);
        return commands;
    }

    private CommandLine commandLine(boolean verbose) {
        return commandLine(verbose, commands());
    }

    private CommandLine commandLine(boolean verbose, Map<String, Supplier<Object>> commands) {
        CommandLine line = new CommandLine(new WeirCommand(services));
        commands.forEach((name, command) -> line.addSubcommand(name, command.get()));
        line.registerConverter(Path.class, OptionValues::path);
        line.registerConverter(Integer.class, OptionValues::integer);
        line.registerConverter(int.class, OptionValues::integer);
        line.registerConverter(double.class, OptionValues::decimal);
        line.setUsageHelpWidth(Table.WIDTH);
        line.setOut(out);
        line.setErr(err);
        line.setExecutionStrategy(Cli::execute);
        line.setParameterExceptionHandler((exception, arguments) -> {
            printProblem(UsageProblem.of(exception, errors(commandLine(false, commands), arguments)));
            return ExitCode.USAGE;
        });
        line.setExecutionExceptionHandler((exception, ignored, ignoredToo) -> failed(exception, verbose));
        return line;
    }

    /** Rejects unknown commands, which picocli ignores together with --help or --version. */
    private static int execute(ParseResult parsed) {
        List<String> unknown = parsed.unmatched().stream()
                .filter(word -> !CommandFirst.isBuiltIn(word))
                .toList();
        if (!unknown.isEmpty()) {
            throw new UnmatchedArgumentException(parsed.commandSpec().commandLine(), unknown);
        }
        if (parsed.hasSubcommand() && !asksForHelp(parsed)) { // help uses colours, and has no untrusted text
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

    /** All errors of a command line. picocli throws only the first one. */
    private static Stream<Exception> errors(CommandLine again, String... arguments) {
        collectErrors(again);
        return Stream.iterate(
                        again.parseArgs(arguments),
                        Objects::nonNull,
                        result -> result.hasSubcommand() ? result.subcommand() : null)
                .flatMap(result -> result.errors().stream());
    }

    private static void collectErrors(CommandLine line) {
        line.getCommandSpec().parser().collectErrors(true);
        line.getSubcommands().values().forEach(Cli::collectErrors);
    }

    private int failed(Exception exception, boolean verbose) {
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
        err.println(LogLines.ofProblem("weir: " + ControlCharacters.replaceInLines(problem)));
        err.flush();
    }

    static String firstLine(Exception exception) {
        String message = exception.getMessage();
        return message == null || message.isBlank()
                ? exception.getClass().getSimpleName()
                : message.lines().findFirst().orElse("");
    }
}
