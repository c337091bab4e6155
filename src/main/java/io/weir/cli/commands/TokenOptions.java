// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CommandFailure;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that supply an invitation token. A new node uses the token to join a cluster. */
final class TokenOptions {

    private static final int MAX_BYTES = 4096;

    /** Matches an invitation token (64 hex digits), alone or within the output of {@code weir cluster invite}. */
    private static final Pattern TOKEN = Pattern.compile("(?<!\\p{Alnum})\\p{XDigit}{64}(?!\\p{Alnum})");

    @Option(
            names = "--token",
            paramLabel = "TOKEN",
            description = "The token from 'weir cluster invite'; other users of the host can see it")
    private @Nullable String token;

    @Option(
            names = "--token-file",
            paramLabel = "FILE",
            description = "Read the token from this file; - is standard input")
    private @Nullable Path file;

    boolean isGiven() {
        return token != null || file != null;
    }

    String read() {
        if (token != null && file == null) {
            return token;
        }
        if (token != null || file == null) {
            throw CommandFailure.usage("use either --token or --token-file");
        }
        try {
            if (file.toString().equals("-")) {
                return firstToken(System.in);
            }
            try (InputStream in = Files.newInputStream(file)) {
                return firstToken(in);
            }
        } catch (IOException e) {
            throw CommandFailure.usage(
                    "--token-file: cannot read " + file + "; give a readable file, or - for standard input", e);
        }
    }

    /** Reads only up to the line with the token, because the rest of stdin may hold answers to later prompts. */
    private static String firstToken(InputStream in) throws IOException {
        StringBuilder text = new StringBuilder();
        for (int count = 0; count < MAX_BYTES; count++) {
            int next = in.read();
            if (next < 0 || (next == '\n' && TOKEN.matcher(text).find())) {
                break;
            }
            if (next != 0) { // skip NUL bytes, so that UTF-16 input also works
                text.append((char) next);
            }
        }
        Matcher token = TOKEN.matcher(text);
        refuseIf(!token.find(), "--token-file has no token: 'weir cluster invite' prints one of 64 hexadecimal digits");
        return token.group();
    }
}
