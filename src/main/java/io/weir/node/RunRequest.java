package io.weir.node;

import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * What to run, and where to reload it from.
 *
 * @param desired the configuration at the start
 * @param file the file it was read from; empty if it comes from flags
 * @param statistics whether a flag switched statistics on; this overrides the file
 * @param watch whether to reload when the file changes
 * @param warnings what the file says without effect, one line each
 */
public record RunRequest(
        Desired desired, Optional<Path> file, boolean statistics, boolean watch, List<String> warnings) {

    public RunRequest {
        warnings = List.copyOf(warnings);
    }
}
