package io.weir.node;

import io.weir.model.Desired;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The arguments of {@code weir run}.
 *
 * @param desired the initial configuration
 * @param file the configuration file; empty if the configuration comes from flags
 * @param statistics whether a flag has enabled statistics, which overrides the file
 * @param watch whether to reload when the file changes
 * @param warnings one line for each setting in the file that has no effect
 */
public record RunRequest(
        Desired desired, Optional<Path> file, boolean statistics, boolean watch, List<String> warnings) {

    public RunRequest {
        warnings = List.copyOf(warnings);
    }
}
