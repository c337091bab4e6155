package io.weir.config.edn;

/**
 * An error or a warning at one place of a configuration. Callers get errors as {@link io.weir.config.ConfigError}, with the same components.
 */
public record ConfigFinding(String path, int line, String message) {

    /** One line, as compilers write it: {@code config.edn:12: path: message}. */
    public String render(String fileName) {
        StringBuilder text = new StringBuilder(fileName);
        if (line > 0) {
            text.append(':').append(line);
        }
        if (!path.isEmpty()) {
            text.append(text.isEmpty() ? "" : ": ").append(path);
        }
        return text.append(text.isEmpty() ? "" : ": ").append(message).toString();
    }
}
