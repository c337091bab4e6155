// SPDX-License-Identifier: Apache-2.0
package io.weir.cli.client;

import io.weir.admin.HttpError;
import io.weir.admin.HttpError.ErrorView;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import java.util.List;

/** Turns an error response of the admin API into a message and an exit code. */
final class Refusals {

    private Refusals() {}

    static CommandFailure of(NodeAddress address, int status, ErrorView error) {
        String message = error.error().isEmpty() ? "HTTP " + status : error.error();
        return switch (status) {
            case 401 ->
                new CommandFailure(
                        ExitCode.UNSUPPORTED,
                        "the node at " + address.url() + " requires "
                                + (address.key().isPresent() ? "a different API key" : "an API key")
                                + ": pass the key file with --key-file, or the node's configuration with -c");
            case 403 ->
                new CommandFailure(
                        ExitCode.UNSUPPORTED, "the node at " + address.url() + " refused the request: " + message);

            case 400, 422 -> new CommandFailure(ExitCode.USAGE, details(message, error.details()));
            default -> new CommandFailure(ExitCode.FAILED, message);
        };
    }

    private static List<String> details(String message, List<HttpError.Detail> details) {
        return switch (details.size()) {
            case 0 -> List.of(message);
            case 1 -> {
                HttpError.Detail only = details.getFirst();
                // A path that starts with "?" names a query parameter, which the user gave as an option.
                String path = only.path().replaceFirst("^\\?", "");
                yield List.of(path.isEmpty() ? only.message() : path + ": " + only.message());
            }
            default ->
                details.stream()
                        .map(detail -> detail.path() + ": " + detail.message())
                        .toList();
        };
    }
}
