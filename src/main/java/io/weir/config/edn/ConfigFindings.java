package io.weir.config.edn;

import io.weir.model.Plural;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/** Collects the errors in a configuration, so that all of them are reported at once. */
public final class ConfigFindings {

    /** The maximum number of stored errors. The rest are only counted, so that a huge file cannot fill the heap. */
    private static final int MAX_ERRORS = 1000;

    private final List<ConfigFinding> errors = new ArrayList<>();
    private final Lines lines;
    private int omitted;

    public ConfigFindings(Lines lines) {
        this.lines = lines;
    }

    public void add(String path, String message) {
        add(path, lines.of(path), message);
    }

    public void add(String path, int line, String message) {
        add(new ConfigFinding(path, line, message));
    }

    public void add(ConfigFinding error) {
        if (errors.size() < MAX_ERRORS) {
            errors.add(error);
        } else {
            omitted++;
        }
    }

    /** Whether the limit on stored errors is reached, so that callers can skip building expensive messages. */
    public boolean isFull() {
        return errors.size() >= MAX_ERRORS;
    }

    public List<ConfigFinding> errors() {
        List<ConfigFinding> sorted = new ArrayList<>(errors);
        sorted.sort(Comparator.comparingInt(ConfigFinding::line));
        if (omitted > 0) {
            sorted.add(new ConfigFinding("", sorted.getLast().line(), "and " + Plural.of(omitted, "more error")));
        }
        return List.copyOf(sorted);
    }
}
