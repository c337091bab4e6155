// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.commands;

import com.fasterxml.jackson.databind.JsonNode;
import io.weir.admin.routes.RevisionRoutes.RevisionResultView;
import io.weir.cli.ExitCode;

/** A command that changes the configuration by creating a new revision of it. */
abstract class RevisingCommand extends NodeCommand {

    /** Prints the changes and their effects, and then the result. */
    final int report(JsonNode response) {
        show(response, RevisionResultView.class, result -> {
            result.changes().forEach(change -> out().println(change.detailedLine()));
            result.effects().forEach(out()::println);
            out().println(result.message());
        });
        return ExitCode.DONE;
    }
}
