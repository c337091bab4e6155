package io.weir.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Builds command lines that run the compiled weir directly. The ./weir script is avoided, as it would recompile. */
public final class BuiltProgram {

    private static final Path ROOT = Path.of(System.getProperty("weir.root", "."));

    private BuiltProgram() {}

    /** Returns the command line that runs weir with these arguments, as a list. */
    public static List<String> words(String... arguments) {
        return wordsOf(ROOT, arguments);
    }

    /**
     * Returns the command line that runs the main method of a test class. The command uses Weir's class data sharing
     * (CDS) archive, so that the JVM starts faster.
     */
    public static List<String> wordsOfClass(Class<?> main, String... arguments) {
        List<String> words = words();
        int classPath = words.indexOf("-cp") + 1;
        words.set(classPath, words.get(classPath) + ":" + System.getProperty("java.class.path"));
        words.set(words.indexOf("io.weir.Main"), main.getName());
        words.addAll(List.of(arguments));
        return words;
    }

    /** Like {@link #words}, but runs the weir that was built in another Git working directory, {@code checkout}. */
    public static List<String> wordsOf(Path checkout, String... arguments) {
        Path target = checkout.resolve("target").toAbsolutePath();
        List<String> words = new ArrayList<>(
                List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString()));
        try {
            words.addAll(Files.readAllLines(target.resolve("java.options")));
        } catch (IOException failed) {
            throw new UncheckedIOException("the program is not built", failed);
        }
        Path classes = archive(target, arguments);
        if (Files.isReadable(classes)) {
            words.addAll(List.of("-XX:SharedArchiveFile=" + classes, "-Xlog:aot=off", "-Xlog:cds=off"));
            if (Boolean.getBoolean("weir.quickStart")) {
                // Map the CDS archive at a fixed address. By default, the JVM picks a random address and must rewrite
                // the archive's pointers at each start.
                words.addAll(List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:ArchiveRelocationMode=0"));
                // Huge pages avoid page faults, at the cost of more memory. Turn off the page size log, because the JVM
                // prints a warning to stdout if the kernel has no huge pages.
                words.addAll(List.of("-XX:+UseTransparentHugePages", "-Xlog:pagesize=off"));
                // A test's node runs for seconds, so inlining costs the compiler more time than it saves. Loops are
                // compiled early instead.
                words.addAll(List.of("-XX:C1MaxInlineSize=8", "-XX:Tier3BackEdgeThreshold=5000"));
            }
        }
        words.add("io.weir.Main");
        words.addAll(List.of(arguments));
        return words;
    }

    /** Chooses the class archive as the launcher does. Released versions have no separate archive for commands. */
    private static Path archive(Path target, String... arguments) {
        boolean startsNode = arguments.length == 0 || arguments[0].equals("run") || arguments[0].startsWith("-");
        Path forCommands = target.resolve("commands.jsa");
        return startsNode || !Files.exists(forCommands) ? target.resolve("weir.jsa") : forCommands;
    }
}
