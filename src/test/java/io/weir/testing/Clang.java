package io.weir.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Compiles C code for tests, with the same compiler and flags as the {@code ./weir} launcher script. */
public final class Clang {

    private static final String COMPILER = Run.command(
                    "bash", "-c", ". \"$0/src/launcher/host.sh\"; find_clang", System.getProperty("weir.root", "."))
            .strip();

    private Clang() {}

    /** Compiles source text to a BPF object. {@code bpf/} is on the include path. */
    public static byte[] compileBpf(String source, String... flags) {
        List<String> arguments =
                new ArrayList<>(List.of("-O2", "-g", "-Wall", "-target", "bpf", "-mcpu=v3", "-I", "bpf"));
        arguments.addAll(List.of(
                "-I", "/usr/include/" + System.getProperty("os.arch").replace("amd64", "x86_64") + "-linux-gnu"));
        arguments.addAll(List.of(flags));
        arguments.add("-c");
        return compile(source, arguments);
    }

    /** Compiles source text for this machine, runs it, and returns its output. */
    public static String compileAndRun(String source) {
        try {
            Path program = Files.createTempFile("printed", "");
            try {
                Files.write(program, compile(source, List.of()));
                Run.command("chmod", "+x", program.toString());
                return Run.command(program.toString());
            } finally {
                Files.delete(program);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static byte[] compile(String source, List<String> flags) {
        try {
            Path directory = Files.createTempDirectory("clang");
            Path sourceFile = directory.resolve("source.c");
            Path outputFile = directory.resolve("out");
            try {
                Files.writeString(sourceFile, source);
                List<String> arguments = new ArrayList<>(List.of(compiler()));
                arguments.addAll(flags);
                arguments.addAll(List.of(sourceFile.toString(), "-o", outputFile.toString()));
                Run.command(arguments.toArray(String[]::new));
                return Files.readAllBytes(outputFile);
            } finally {
                Files.deleteIfExists(sourceFile);
                Files.deleteIfExists(outputFile);
                Files.delete(directory);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Returns the clang command that the {@code ./weir} launcher script uses. */
    public static String compiler() {
        return COMPILER;
    }
}
