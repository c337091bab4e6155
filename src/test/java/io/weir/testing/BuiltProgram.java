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
    public static List<String> command(String... arguments) {
        return commandForCheckout(ROOT, arguments);
    }

    /**
     * Returns the command line that runs the main method of a test class. The command uses Weir's class data sharing
     * (CDS) archive, so that the JVM starts faster.
     */
    public static List<String> commandForClass(Class<?> main, String... arguments) {
        List<String> command = command();
        int classPathIndex = command.indexOf("-cp") + 1;
        command.set(classPathIndex, command.get(classPathIndex) + ":" + System.getProperty("java.class.path"));
        command.set(command.indexOf("io.weir.Main"), main.getName());
        command.addAll(List.of(arguments));
        return command;
    }

    /** Returns the command line that runs the Weir build in the given Git checkout. */
    public static List<String> commandForCheckout(Path checkout, String... arguments) {
        Path target = checkout.resolve("target").toAbsolutePath();
        List<String> command = new ArrayList<>(
                List.of(Path.of(System.getProperty("java.home"), "bin", "java").toString()));
        try {
            command.addAll(Files.readAllLines(target.resolve("java.options")));
        } catch (IOException e) {
            throw new UncheckedIOException("the program is not built", e);
        }
        Path cdsArchive = cdsArchive(target, arguments);
        if (Files.isReadable(cdsArchive)) {
            command.addAll(List.of("-XX:SharedArchiveFile=" + cdsArchive, "-Xlog:aot=off", "-Xlog:cds=off"));
            if (Boolean.getBoolean("weir.quickStart")) {
                // Map the CDS archive at a fixed address. By default, the JVM picks a random address and must rewrite
                // the archive's pointers at each start.
                command.addAll(List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:ArchiveRelocationMode=0"));
                // Use huge pages, which reduce page faults but need more memory. Also disable the JVM's "pagesize" log,
                // which would print a warning to stdout on kernels without huge pages.
                command.addAll(List.of("-XX:+UseTransparentHugePages", "-Xlog:pagesize=off"));
                // Make the JIT compiler inline less and compile loops earlier. In tests, Weir runs for only a few
                // seconds, so inlining costs more time than it saves.
                command.addAll(List.of("-XX:C1MaxInlineSize=8", "-XX:Tier3BackEdgeThreshold=5000"));
            }
        }
        command.add("io.weir.Main");
        command.addAll(List.of(arguments));
        return command;
    }

    /**
     * Returns the class data sharing archive that the ./weir script would use: weir.jsa to start a node, and
     * commands.jsa for other commands. Falls back to weir.jsa if commands.jsa is missing, as it is in older releases.
     */
    private static Path cdsArchive(Path target, String... arguments) {
        boolean startsNode = arguments.length == 0 || arguments[0].equals("run") || arguments[0].startsWith("-");
        Path commandsArchive = target.resolve("commands.jsa");
        return startsNode || !Files.exists(commandsArchive) ? target.resolve("weir.jsa") : commandsArchive;
    }
}
