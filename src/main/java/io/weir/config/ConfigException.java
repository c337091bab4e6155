package io.weir.config;

import io.weir.config.edn.ConfigFinding;
import java.util.List;
import java.util.stream.Collectors;

/** Thrown for an invalid configuration. Lists all of its errors. */
public final class ConfigException extends RuntimeException {

    private static final long serialVersionUID = 1L;

    private final transient List<ConfigFinding> findings;
    private final String fileName;

    /**
     * @param fileName the prefix for each error's message; may be empty
     * @param errors the errors; must not be empty
     */
    public ConfigException(String fileName, List<ConfigError> errors) {
        this(
                errors.stream()
                        .map(error -> new ConfigFinding(error.path(), error.line(), error.message()))
                        .toList(),
                fileName);
    }

    ConfigException(List<ConfigFinding> findings, String fileName) {
        super(findings.stream().map(finding -> finding.render(fileName)).collect(Collectors.joining("\n")));
        this.fileName = fileName;
        this.findings = List.copyOf(findings);
    }

    static ConfigException of(String fileName, ConfigFinding finding) {
        return new ConfigException(List.of(finding), fileName);
    }

    static void throwIfAny(String fileName, List<ConfigFinding> findings) {
        if (!findings.isEmpty()) {
            throw new ConfigException(findings, fileName);
        }
    }

    List<ConfigFinding> findings() {
        return findings;
    }

    /** Returns the errors in the order in which they appear in the file. */
    public List<ConfigError> errors() {
        return findings.stream()
                .map(finding -> new ConfigError(finding.path(), finding.line(), finding.message()))
                .toList();
    }

    public String fileName() {
        return fileName;
    }

    public List<String> lines() {
        return findings.stream().map(finding -> finding.render(fileName)).toList();
    }
}
