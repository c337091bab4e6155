package io.weir.bench;

import io.weir.testing.Leftovers;
import io.weir.testing.Run;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Collectors;

/** {@code ./weir bench [--long] [-v] [PART…] [OPTION…]}: measures, prints a table, writes JSON under target/bench. */
public final class Bench {

    /** The prefix of the names of all resources that the benchmarks create. */
    static final String NAME = "weirbench";

    private Bench() {}

    /**
     * Runs the benchmarks. The exit code is 0 on success, 1 if a benchmark failed, and 2 for a usage error. A missed
     * performance goal is not a failure.
     */
    public static void main(String[] arguments) throws IOException, InterruptedException {
        try {
            Options options = new Options(arguments);
            Optional<Path> other = options.directory("--against");
            if (other.isPresent()) {
                Path own = Path.of(System.getProperty("weir.root", ".")).toAbsolutePath();
                Comparison.requireCheckout(other.get());
                if (options.flag(DataPaths.NAME)) {
                    System.exit(runAlone(new DataPaths(own, other.get().toAbsolutePath()), options) ? 0 : 1);
                }
                int rounds = options.number("--rounds", 3);
                System.exit(Comparison.run(own, other.get().toAbsolutePath(), rounds, options.rest()));
            }
            for (String word : List.of("--rounds", DataPaths.NAME)) {
                if (options.flag(word)) {
                    throw new Options.Usage(word + " needs --against");
                }
            }
            System.exit(run(options) ? 0 : 1);
        } catch (Options.Usage wrong) {
            System.err.println(
                    "weir: usage: weir bench [--long] [-v] [--against REVISION [--rounds N]] [PART…] [OPTION…]; "
                            + wrong.getMessage());
            System.exit(2);
        }
    }

    private static boolean runAlone(Part part, Options options) {
        Effort effort = options.flag("--long") ? Effort.LONG : Effort.SHORT;
        boolean verbose = options.flag("-v");
        if (!options.rest().isEmpty()) {
            throw new Options.Usage(
                    part.name() + " cannot be combined with " + options.rest().getFirst());
        }
        return run(List.of(part), effort, verbose);
    }

    private static boolean run(Options options) {
        Effort effort = options.flag("--long") ? Effort.LONG : Effort.SHORT;
        boolean verbose = options.flag("-v");
        Failover failover = new Failover(FailoverOptions.of(options));
        List<Part> parts = List.of(
                new Packets(),
                new Forwarding(),
                new Http(),
                new FullNat(),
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
                new ManyTargets(),
                new Memory(),
                new Sync(),
                new ManyConnections(),
                failover,
                new Bgp(),
                new Cards());
        List<String> known = parts.stream().map(Part::name).toList();
        List<String> words = options.rest();
        if (!known.containsAll(words)) {
            throw new Options.Usage(
                    "PART is one of " + String.join(", ", known) + "; failover alone takes " + FailoverOptions.USAGE);
        }
        List<Part> wanted = parts.stream()
                .filter(part -> words.isEmpty() ? !part.byHand() : words.contains(part.name()))
                .toList();
        return run(wanted, effort, verbose);
    }

    private static boolean run(List<Part> parts, Effort effort, boolean verbose) {
        Leftovers.ofTheDead(NAME);
        Report report = new Report(Machine.describe());
        System.out.println(report.heading());
        boolean whole = true;
        for (Part part : parts) {
            long start = System.nanoTime();
            List<Row> rows = new ArrayList<>();
            try {
                requireCommands(part);
                Table table = new Table(System.out);
                System.out.println("\n" + part.name() + "\n  " + part.method());
                part.run(effort, row -> {
                    rows.add(row);
                    table.print(row);
                });
                report.add(part, rows, (System.nanoTime() - start) / 1e9);
            } catch (Exception failed) {
                whole = false;
                String why = Optional.ofNullable(failed.getMessage()).orElse(failed.toString());
                report.fail(part, rows, why);
                System.err.println("weir: bench " + part.name() + ": " + why);
                if (verbose) {
                    failed.printStackTrace();
                }
            }
        }
        System.out.println(report.summary());
        System.out.println("written to " + report.write(Report.directory()));
        return whole;
    }

    private static void requireCommands(Part part) {
        String missing = part.commands().stream()
                .filter(command -> Run.status("sh", "-c", "command -v " + command) != 0)
                .collect(Collectors.joining(", "));
        if (!missing.isEmpty()) {
            throw new IllegalStateException("it needs " + missing + ", which is not installed");
        }
    }
}
