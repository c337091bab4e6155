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
 * The configuration file of a node, which is read again at each reload.
 *
 * @param statistics whether a flag of the command line switched statistics on; this overrides the file
 * @param completion adds what the node has from elsewhere
 */
public record ConfigSource(Path file, boolean statistics, UnaryOperator<Wanted> completion) {

    /** For a file that is the whole configuration. */
    public ConfigSource(Path file, boolean statistics) {
        this(file, statistics, UnaryOperator.identity());
    }

    /**
     * The file as it was read, and the configuration that it results in.
     *
     * @param installer for a file of which only the node's own settings count
     */
    public record Wanted(ConfigFile file, Desired desired, Optional<Consumer<Desired>> installer) {

        Wanted(ConfigFile file, Desired desired) {
            this(file, desired, Optional.empty());
        }

        /** @throws io.weir.config.ConfigException with every setting that this version cannot run */
        static Wanted of(ConfigFile file) {
            return new Wanted(file, file.runnable());
        }
    }

    /** @throws io.weir.config.ConfigException with everything that is wrong */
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

    /** Refuses pipes. Reading a pipe waits for its writer, and every later reload would wait as well. */
    private void requireRegular() {
        if (Files.exists(file) && !Files.isRegularFile(file) && !Files.isDirectory(file)) {
            throw new ConfigException(
                    file.toString(),
                    List.of(new ConfigError(
                            "", 0, "is no regular file, which weir reads again at each reload: name one")));
        }
    }
}
