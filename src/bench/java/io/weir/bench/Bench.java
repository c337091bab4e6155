package io.weir.bench;

import io.weir.model.Mode;
import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Collectors;

/**
 * The command {@code ./weir bench [--long] [-v] [PART…] [OPTION…]}. It runs the benchmarks, prints a table of the
 * results, and saves them as JSON under target/bench.
 */
public final class Bench {

    /** The prefix of the names of all resources that the benchmarks create. */
    static final String NAME = "weirbench";

    private static final int DEFAULT_ROUNDS = 3;

    private static final List<ControlBenchmark> CONTROL = List.of(
            new Starts(),
            new JavaApi(),
            new ManyTargets(Mode.NAT),
            new ManyTargets(Mode.FULL_NAT),
            new ManyVips(),
            new ManyConnections(Mode.NAT),
            new ManyConnections(Mode.FULL_NAT));

    private Bench() {}

    /**
     * Runs the benchmarks. The exit code is 0 on success, 1 if a benchmark failed, and 2 for a usage error. A missed
     * performance goal is not a failure.
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        try {
            Options options = new Options(arguments);
            Optional<Checkout> other = options.directory("--against").map(Checkout::at);
            System.exit(other.isPresent() ? compare(other.get(), options) : runWorkingTree(options));
        } catch (Options.UsageException usageError) {
            System.err.println(
                    "weir: usage: weir bench [--long] [-v] [--against REVISION [--rounds N]] [--size N] [PART…] [OPTION…]; "
                            + usageError.getMessage());
            System.exit(2);
        }
    }

    private static int compare(Checkout other, Options options) throws IOException, InterruptedException {
        if (options.flag("--against")) {
            throw new Options.UsageException("--against can be given only once");
        }
        OptionalInt rounds = options.positive("--rounds");
        List<Part> parts = comparedParts(other, rounds, options);
        return parts.isEmpty()
                ? Comparison.run(
                        Checkout.WORKING_TREE.root(), other.root(), rounds.orElse(DEFAULT_ROUNDS), options.remaining())
                : runCompared(parts, options);
    }

    /**
     * Returns the selected benchmarks that measure both trees from this process, and consumes their options. These
     * benchmarks are the default, because the others take hours and need the same benchmark code in both trees.
     */
    static List<Part> comparedParts(Checkout other, OptionalInt rounds, Options options) {
        boolean namesNoPart = List.of("--long", "-v").containsAll(options.remaining());
        Options selection = namesNoPart ? new Options(DataPaths.NAME, ControlPart.ALL) : options;
        List<Part> parts = new ArrayList<>(
                controlParts(selection, Optional.of(new ControlPart.Baseline(other, rounds.orElse(DEFAULT_ROUNDS)))));
        if (selection.flag(DataPaths.NAME)) {
            if (parts.isEmpty() && rounds.isPresent()) {
                throw new Options.UsageException(
                        "--rounds does not apply to " + DataPaths.NAME + "; use --long for more samples");
            }
            parts.addFirst(new DataPaths(Checkout.WORKING_TREE, other));
        }
        return parts;
    }

    /** Returns the control plane benchmarks that the command line selects, and consumes their options. */
    private static List<Part> controlParts(Options options, Optional<ControlPart.Baseline> other) {
        boolean all = options.flag(ControlPart.ALL);
        OptionalInt size = options.positive("--size");
        List<Part> parts = CONTROL.stream()
                .filter(benchmark -> options.flag(benchmark.name()) || all)
                .<Part>map(benchmark -> new ControlPart(benchmark, other, size))
                .toList();
        if (size.isPresent() && parts.size() != 1) {
            throw new Options.UsageException("--size needs exactly one of " + controlNames());
        }
        return parts;
    }

    private static String controlNames() {
        return CONTROL.stream().map(ControlBenchmark::name).collect(Collectors.joining(", "));
    }

    private static int runCompared(List<Part> parts, Options options) {
        Effort effort = options.flag("--long") ? Effort.LONG : Effort.SHORT;
        boolean verbose = options.flag("-v");
        if (!options.remaining().isEmpty()) {
            throw new Options.UsageException(
                    "with --against, " + parts.getFirst().name() + " cannot be combined with "
                            + options.remaining().getFirst());
        }
        return run(parts, effort, verbose);
    }

    private static int runWorkingTree(Options options) {
        for (String argument : List.of("--rounds", DataPaths.NAME)) {
            if (options.flag(argument)) {
                throw new Options.UsageException(argument + " needs --against");
            }
        }
        Effort effort = options.flag("--long") ? Effort.LONG : Effort.SHORT;
        boolean verbose = options.flag("-v");
        Failover failover = new Failover(FailoverOptions.of(options));
        List<Part> parts = List.of(
                new Packets(),
                new Forwarding(),
                new Http(),
                new FullNat(),
                new Handshakes(),
                new CrossFamily(),
                new DirectReturn(),
                new Pools(),
                new PerDatagram(),
                new Sni(),
                new Scale(),
                new Changes(),
                new Reloads(),
                new Imports(),
                new Probes(),
                new Api(),
                new Memory(),
                new Sync(),
                failover,
                new Bgp(),
                new NicForwarding());
        List<String> known = parts.stream().map(Part::name).toList();
        List<Part> selected = new ArrayList<>(controlParts(options, Optional.empty()));
        List<String> partNames = options.remaining();
        if (!known.containsAll(partNames)) {
            throw new Options.UsageException("PART is one of " + String.join(", ", known) + ", " + controlNames() + ", "
                    + ControlPart.ALL + "; failover alone takes " + FailoverOptions.USAGE);
        }
        boolean all = partNames.isEmpty() && selected.isEmpty();
        parts.stream()
                .filter(part -> all ? !part.isOptIn() : partNames.contains(part.name()))
                .forEach(selected::add);
        if (all) {
            CONTROL.forEach(
                    benchmark -> selected.add(new ControlPart(benchmark, Optional.empty(), OptionalInt.empty())));
        }
        return run(selected, effort, verbose);
    }

    private static int run(List<Part> parts, Effort effort, boolean verbose) {
        Leftovers.removeOrphans(NAME);
        Report report = new Report(Machine.describe());
        System.out.println(report.heading());
        boolean allSucceeded = true;
        for (Part part : parts) {
            long start = System.nanoTime();
            List<Row> rows = new ArrayList<>();
            try {
                requireCommands(part);
                Table table = new Table(System.out);
                System.out.println("\n" + part.name() + "\n  " + part.description());
                part.run(effort, row -> {
                    rows.add(row);
                    table.print(row);
                });
                report.add(part, rows, (System.nanoTime() - start) / 1e9);
            } catch (Exception | AssertionError failed) {
                allSucceeded = false;
                String reason = Optional.ofNullable(failed.getMessage()).orElse(failed.toString());
                report.fail(part, rows, reason);
                System.err.println("weir: bench " + part.name() + ": " + reason);
                if (verbose) {
                    failed.printStackTrace();
                }
            }
        }
        System.out.println(report.summary());
        System.out.println("written to " + report.write(Report.directory()));
        return allSucceeded ? 0 : 1;
    }

    private static void requireCommands(Part part) {
        String missing = part.requiredCommands().stream()
                .filter(command -> Run.status("sh", "-c", "command -v " + command) != 0)
                .collect(Collectors.joining(", "));
        if (!missing.isEmpty()) {
            throw new IllegalStateException("it needs " + missing + ", which is not installed");
        }
    }
}
