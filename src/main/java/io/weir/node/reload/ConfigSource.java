package io.weir.node.reload;

import io.weir.config.ConfigError;
import io.weir.config.ConfigException;
import io.weir.config.ConfigFile;
import io.weir.model.Desired;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;

/**
 * A node's configuration file, which is read again at each reload.
 *
 * @param statistics whether the command line enables statistics, regardless of what the file says
 * @param completion a function that merges the cluster-wide configuration into the configuration from the file
 */
public record ConfigSource(Path file, boolean statistics, UnaryOperator<Wanted> completion) {

    /**
     * A parsed file and the resulting configuration.
     *
     * @param installer applies the configuration; present only if revisions are enabled
     */
    public record Wanted(ConfigFile file, Desired desired, Optional<Consumer<Desired>> installer) {

        Wanted(ConfigFile file, Desired desired) {
            this(file, desired, Optional.empty());
        }

        /** @throws io.weir.config.ConfigException listing every setting that this version does not support */
        static Wanted of(ConfigFile file) {
            return new Wanted(file, file.runnable());
        }
    }

    public Wanted read() {
        requireRegular();
        Wanted wanted = Wanted.of(NodeFile.read(file));
        Desired desired = wanted.desired();
        return completion.apply(
                statistics
                        ? new Wanted(
                                wanted.file(),
                                new Desired(
                                        desired.proxies(), desired.settings().withStatsEnabled(true)))
                        : wanted);
    }

    /** Refuses special files such as pipes, because a read could block forever and delay every later reload. */
    private void requireRegular() {
        if (Files.exists(file) && !Files.isRegularFile(file) && !Files.isDirectory(file)) {
            throw new ConfigException(
                    file.toString(),
                    List.of(new ConfigError(
                            "",
                            0,
                            "is not a regular file, so weir cannot read it again for a reload: use a regular file")));
        }
    }
}
