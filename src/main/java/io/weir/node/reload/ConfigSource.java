package io.weir.node.reload;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * A node's configuration file, which is read again at each reload.
 *
 * @param statistics whether the command line enables statistics, regardless of what the file says
 * @param merger a function that merges the cluster-wide configuration into the configuration from the file
 */
public record ConfigSource(Path file, boolean statistics, UnaryOperator<Proposal> merger) {

    /** A configuration to load. If {@code installer} is present, a reload calls it to apply the configuration. */
    public record Proposal(ConfigFile file, Desired desired, Optional<Consumer<Desired>> installer) {

        /** Throws a {@link ConfigException} if there are errors. The map holds error messages by configuration path. */
        void requireNoErrors(Map<String, String> errors) {
            if (!errors.isEmpty()) {
                throw file.wrong(errors);
            }
        }

        /** @throws io.weir.config.ConfigException listing every setting that this version does not support */
        static Proposal of(ConfigFile file) {
            return new Proposal(file, file.runnable(), Optional.empty());
        }
    }

    public Proposal read() {
        // Refuse special files such as pipes, because a read could block forever and delay every later reload.
        if (Files.exists(file) && !Files.isRegularFile(file) && !Files.isDirectory(file)) {
            String message = "is not a regular file, so weir cannot read it again for a reload: use a regular file";
            throw new ConfigException(file.toString(), List.of(new ConfigError("", 0, message)));
        }
        ConfigFile content = NodeFile.read(file);
        Desired desired = content.runnable();
        if (statistics) {
            desired = new Desired(desired.proxies(), desired.settings().withStatsEnabled(true));
        }
        return merger.apply(new Proposal(content, desired, Optional.empty()));
    }
}
