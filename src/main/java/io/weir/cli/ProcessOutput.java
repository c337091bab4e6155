// SPDX-License-Identifier: Apache-2.0
package io.weir.cli;

import java.io.IOException;
import java.lang.ProcessBuilder.Redirect;
import java.nio.charset.StandardCharsets;
import java.util.Optional;

/** The standard output of a program that has ended, without surrounding white space. */
public record ProcessOutput(boolean succeeded, String text) {

    public static ProcessOutput of(ProcessBuilder command) throws IOException {
        Process process = command.start();
        process.getOutputStream().close();
        String text = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        return new ProcessOutput(process.onExit().join().exitValue() == 0, text.strip());
    }

    public static Optional<String> ifSuccessful(ProcessBuilder command) {
        try {
            ProcessOutput output = of(command.redirectError(Redirect.DISCARD));
            return output.succeeded ? Optional.of(output.text) : Optional.empty();
        } catch (IOException absent) {
            return Optional.empty();
        }
    }
}
