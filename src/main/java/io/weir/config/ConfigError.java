package io.weir.config;

import io.weir.config.edn.ConfigFinding;

/**
 * One error in a configuration.
 *
 * @param path where the value is, as in {@code proxies[0].default-target[1].weight}; empty for the file as a whole
 * @param line the line in the file, from 1; 0 if the configuration did not come from a file
 * @param message what was found and what is allowed
 */
public record ConfigError(String path, int line, String message) {

    /** Formats the error like a compiler message: {@code config.edn:12: path: message}. */
    public String render(String fileName) {
        return new ConfigFinding(path, line, message).render(fileName);
    }
}
