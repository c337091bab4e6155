// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.cli.CommandServices;
import io.weir.cli.ExitCode;
import io.weir.cli.render.ChangesPage;

/** A command that makes a revision. */
abstract class RevisingCommand extends NodeCommand {

    RevisingCommand(CommandServices services) {
        super(services);
    }

    /** Prints the changes and their effects, and then the result. */
    final int report(JsonNode answer) {
        show(answer, () -> {
            ChangesPage.read(answer).forEach(change -> out().println(change.detailedLine()));
            answer.path("effects").forEach(effect -> out().println(effect.asText()));
            out().println(answer.path("message").asText());
        });
        return ExitCode.DONE;
    }
}
