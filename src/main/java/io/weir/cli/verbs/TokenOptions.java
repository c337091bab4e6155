// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.verbs;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that give the token of an invitation. */
final class TokenOptions {

    private static final int MAX_LINE = 1024;

    @Option(
            names = "--token",
            paramLabel = "TOKEN",
            description = "Of that invitation; other users of the host can see it")
    private @Nullable String token;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "Read the token from this file; - is standard input")
    private @Nullable Path file;

    boolean isGiven() {
        return token != null || file != null;
    }

    /** @throws CommandFailure unless exactly one of the options gives a token */
    String read() {
        if (token != null && file == null) {
            return token;
        }
        if (token != null || file == null) {
            throw new CommandFailure(ExitCode.USAGE, "write either --token or --token-file");
        }
        try {
            if (file.toString().equals("-")) {
                return lastWord(System.in);
            }
            try (InputStream in = Files.newInputStream(file)) {
                return lastWord(in);
            }
        } catch (IOException unreadable) {
            throw new CommandFailure(
                    ExitCode.USAGE,
                    "--token-file: cannot read " + file + "; name a file that this user may read, or -",
                    unreadable);
        }
    }

    /** Takes the token alone, or the whole line of {@code weir cluster invite}. Later lines stay unread: they answer questions. */
    private static String lastWord(InputStream in) throws IOException {
        byte[] line = new byte[MAX_LINE];
        int length = 0;
        for (int next = in.read(); next >= 0 && next != '\n' && length < MAX_LINE; next = in.read()) {
            line[length++] = (byte) next;
        }
        String text = new String(line, 0, length, StandardCharsets.UTF_8).strip();
        return text.substring(text.lastIndexOf(' ') + 1);
    }
}
