package io.weir;

import io.weir.cli.ExitCode;
import io.weir.cli.LogProvider;
import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

public final class Main {

    private static final int S_IFMT = 0170000;
    private static final int S_IFIFO = 0010000;
    private static final int S_IFSOCK = 0140000;

    private Main() {}

    public static void main(String[] arguments) {
        // This property speeds up startup. Without it, Jetty starts the JMX server just to look up the JVM's pointer
        // size.
        System.setProperty("org.eclipse.jetty.util.referencesPerCacheLine", "16");
        // Disable Groovy closures, so that picocli does not search every jar on the class path for Groovy.
        System.setProperty("picocli.disable.closures", "true");
        LogProvider.install();
        PrintWriter out = new PrintWriter(System.out, true, StandardCharsets.UTF_8);
        PrintWriter err = new PrintWriter(System.err, true, StandardCharsets.UTF_8);
        int exitCode = new Cli(new LocalServices(), out, err).run(arguments);
        if (out.checkError() && !isPiped()) {
            err.println(
                    "weir: cannot write the output, so it is incomplete: free some disk space, or redirect it elsewhere");
            exitCode = exitCode == ExitCode.DONE ? ExitCode.FAILED : exitCode;
        }
        System.exit(exitCode);
    }

    /** Whether stdout is a pipe or a socket. A write error then only means that a reader such as head has exited. */
    private static boolean isPiped() {
        try {
            int type = (int) Files.getAttribute(Path.of("/proc/self/fd/1"), "unix:mode") & S_IFMT;
            return type == S_IFIFO || type == S_IFSOCK;
        } catch (IOException closed) {
            return false;
        }
    }
}
