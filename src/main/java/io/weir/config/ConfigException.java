package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import java.util.List;
import java.util.stream.Collectors;

/** Thrown for an invalid configuration. Lists all of its errors. */
public final class ConfigException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient List<ConfigError> errors;
    private final String fileName;

    public ConfigException(String fileName, List<ConfigError> errors) {
        super(errors.stream().map(error -> error.render(fileName)).collect(Collectors.joining("\n")));
        this.fileName = fileName;
        this.errors = List.copyOf(errors);
    }

    static ConfigException of(String fileName, List<ConfigFinding> errors) {
        return new ConfigException(
                fileName,
                errors.stream()
                        .map(error -> new ConfigError(error.path(), error.line(), error.message()))
                        .toList());
    }

    public List<ConfigError> errors() {
        return errors;
    }

    public String fileName() {
        return fileName;
    }

    public List<String> lines() {
        return errors.stream().map(error -> error.render(fileName)).toList();
    }
}
