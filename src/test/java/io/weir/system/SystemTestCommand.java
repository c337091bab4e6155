// SPDX-License-Identifier: Apache-2.0
package io.weir.system;

import io.weir.lab.Lab;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.ThreadLocalRandom;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Implements the command {@code ./weir system-test}. */
@Command(name = "weir system-test", description = "Run random scenarios on real nodes, and check the invariants.")
public final class SystemTestCommand implements Callable<Integer> {

    private static final Path ROOT = Path.of(System.getProperty("weir.root", "."));

    @Option(names = "--seed", paramLabel = "N", description = "The first seed. Default: a random one.")
    long seed = ThreadLocalRandom.current().nextInt(1_000_000_000);

    @Option(names = "--minutes", paramLabel = "M", description = "Run further seeds for this many minutes.")
    double minutes;

    @Option(names = "--against", paramLabel = "REV", description = "Test this revision or built checkout.")
    Optional<Path> against = Optional.empty();

    @Option(names = "--accidents", description = "Inject configuration faults even with --against.")
    boolean accidents;

    @Option(names = "--keep", paramLabel = "PART", split = ",", description = "Run only these services and features.")
    List<String> keep = new ArrayList<>();

    @Option(
            names = "--features",
            paramLabel = "FEATURE",
            split = ",",
            description = "Run one service with these features, including a network, a mode and an address family.")
    List<Feature> features = new ArrayList<>();

    @Option(
            names = "--shrink",
            paramLabel = "TRIALS",
            description = "Maximum number of runs to minimize a failing scenario. Default: 20, and 0 with --keep.")
    Optional<Integer> shrink = Optional.empty();

    @Option(names = "--help", usageHelp = true, description = "Show this help.")
    boolean help;

    public static void main(String[] arguments) {
        // Clean up on Ctrl-C. The nodes run in their own sessions, so they do not get the SIGINT.
        Runtime.getRuntime().addShutdownHook(new Thread(Lab::removeAll));
        System.exit(new CommandLine(new SystemTestCommand()).execute(arguments));
    }

    @Override
    public Integer call() {
        Optional<String> error = usageError();
        if (error.isPresent()) {
            System.err.println(error.get());
            return 2;
        }
        long startNanos = System.nanoTime();
        Coverage coverage = new Coverage();
        List<Long> failedSeeds = new ArrayList<>();
        long nextSeed = seed;
        do {
            Scenario scenario = keep.isEmpty() || nextSeed != seed
                    ? fullScenario(nextSeed)
                    : Scenario.of(nextSeed).keep(keep);
            Outcome outcome = runScenario(scenario);
            System.out.println(outcome.summary());
            coverage.add(scenario);
            if (!outcome.passed()) {
                failedSeeds.add(nextSeed);
                report(outcome);
            }
            nextSeed++;
        } while (System.nanoTime() - startNanos < minutes * 60e9);
        System.out.printf(
                "seeds %d to %d in %.1f minutes, with %s: %s%n",
                seed,
                nextSeed - 1,
                (System.nanoTime() - startNanos) / 60e9,
                coverage,
                failedSeeds.isEmpty() ? "all passed" : "failed: " + failedSeeds);
        return failedSeeds.isEmpty() ? 0 : 1;
    }

    /** Generates the scenario for a seed. When testing an older Weir version, leaves out the newer features. */
    private Scenario fullScenario(long scenarioSeed) {
        if (!features.isEmpty()) {
            return Scenario.withOneService(scenarioSeed, features);
        }
        Scenario scenario =
                against.isPresent() ? Scenario.of(scenarioSeed).withReleasedKeysOnly() : Scenario.of(scenarioSeed);
        // Injecting configuration faults needs commands that older Weir versions lack. So when testing such a version,
        // leave the faults out unless the user requests them with --accidents.
        return against.isPresent() && !accidents ? scenario.withoutConfigFaults() : scenario;
    }

    private Optional<String> usageError() {
        if (minutes < 0 || Double.isNaN(minutes)) {
            return Optional.of("--minutes must be 0 or more, not " + minutes);
        }
        if (shrink.orElse(0) < 0) {
            return Optional.of("--shrink must be 0 or more, not " + shrink.orElseThrow());
        }
        // Refuse a checkout that is not built. All its scenarios would fail, as if that version had a bug.
        if (against.isPresent() && !Files.exists(against.get().resolve("target/java.options"))) {
            return Optional.of("--against: " + against.get() + " is not a built checkout; run ./weir build there");
        }
        if (!features.isEmpty()) {
            return featuresError();
        }
        Scenario fullScenario = Scenario.of(seed);
        if (!keep.isEmpty()
                && (!fullScenario.parts().containsAll(keep)
                        || fullScenario.keep(keep).services().isEmpty())) {
            return Optional.of(
                    "--keep takes a service and any other parts of seed " + seed + ": " + fullScenario.parts());
        }
        return Optional.empty();
    }

    private Optional<String> featuresError() {
        if (!keep.isEmpty()) {
            return Optional.of("use either --keep or --features");
        }
        try {
            Scenario.withOneService(seed, features);
            return Optional.empty();
        } catch (IllegalArgumentException e) {
            return Optional.of("--features: " + e.getMessage());
        }
    }

    private Outcome runScenario(Scenario scenario) {
        return ScenarioRunner.run(scenario, against.orElse(ROOT));
    }

    private void report(Outcome failure) {
        Path directory = ROOT.resolve("target/system-test");
        System.out.println(failure.violationSummary() + "\n  details: " + failure.save(directory));
        Outcome smallest = Shrinker.shrink(failure, shrink.orElse(keep.isEmpty() ? 20 : 0), smaller -> {
            Outcome outcome = runScenario(smaller);
            System.out.println("  " + (outcome.passed() ? "passes" : "fails") + " with " + smaller.parts());
            return outcome;
        });
        System.out.println(smallest.report()
                + against.map(path -> " --against " + path + (accidents ? " --accidents" : ""))
                        .orElse(""));
        if (smallest != failure) {
            System.out.println("details: " + smallest.save(directory));
        }
    }
}
