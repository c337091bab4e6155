// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import java.io.PrintWriter;

/** Asks before a change. */
final class Confirmation {

    private Confirmation() {}

    /** @param unasked the failure if there is no terminal */
    static boolean isGiven(CommandServices services, PrintWriter out, String question, String unasked) {
        while (true) {
            out.flush();
            String answer = services.ask(question + " [y/N] ")
                    .orElseThrow(() -> new CommandFailure(ExitCode.USAGE, unasked))
                    .strip();
            if (answer.matches("(?i)y|yes|n|no|")) {
                return answer.matches("(?i)y|yes");
            }
            out.println("answer y or n");
        }
    }
}
