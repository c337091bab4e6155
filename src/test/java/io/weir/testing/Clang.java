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
    public static byte[] object(String source, String... flags) {
        List<String> words = new ArrayList<>(List.of("-O2", "-g", "-Wall", "-target", "bpf", "-mcpu=v3", "-I", "bpf"));
        words.addAll(List.of(
                "-I", "/usr/include/" + System.getProperty("os.arch").replace("amd64", "x86_64") + "-linux-gnu"));
        words.addAll(List.of(flags));
        words.add("-c");
        return compile(source, words);
    }

    /** Compiles source text for this machine, runs it, and returns its output. */
    public static String printed(String source) {
        try {
            Path program = Files.createTempFile("printed", "");
            try {
                Files.write(program, compile(source, List.of()));
                Run.command("chmod", "+x", program.toString());
                return Run.command(program.toString());
            } finally {
                Files.delete(program);
            }
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static byte[] compile(String source, List<String> flags) {
        try {
            Path directory = Files.createTempDirectory("clang");
            Path in = directory.resolve("source.c");
            Path out = directory.resolve("out");
            try {
                Files.writeString(in, source);
                List<String> words = new ArrayList<>(List.of(compiler()));
                words.addAll(flags);
                words.addAll(List.of(in.toString(), "-o", out.toString()));
                Run.command(words.toArray(String[]::new));
                return Files.readAllBytes(out);
            } finally {
                Files.deleteIfExists(in);
                Files.deleteIfExists(out);
                Files.delete(directory);
            }
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    /** Returns the clang command that the {@code ./weir} launcher script uses. */
    public static String compiler() {
        return COMPILER;
    }
}
