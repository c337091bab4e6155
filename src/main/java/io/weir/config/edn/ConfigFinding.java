package io.weir.config.edn;

/** A configuration error or warning with its location, the internal form of {@link io.weir.config.ConfigError}. */
public record ConfigFinding(String path, int line, String message, Type type) {

    /** The types of findings, in the order in which findings are shown to the user. */
    public enum Type {
        UNKNOWN_KEY,
        OTHER
    }

    public ConfigFinding(String path, int line, String message) {
        this(path, line, message, Type.OTHER);
    }

    public String render(String fileName) {
        String location = line > 0 ? fileName + ":" + line : fileName;
        return (location.isEmpty() ? "" : location + ": ") + (path.isEmpty() ? "" : path + ": ") + message;
    }
}
