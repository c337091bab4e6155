package io.weir.cli;

import io.weir.model.Desired;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A parsed configuration file and its diagnostics, one line each.
 *
 * @param errors problems that prevent startup
 * @param warnings likely mistakes
 * @param notes informational messages
 * @param unusableFiles supplies an error for each key or certificate file that is readable but invalid
 */
public record Configuration(
        Desired desired,
        List<String> errors,
        List<String> warnings,
        List<String> notes,
        Supplier<List<String>> unusableFiles) {

    public Configuration {
        errors = List.copyOf(errors);
        warnings = List.copyOf(warnings);
        notes = List.copyOf(notes);
    }

    public Configuration with(Desired effective, List<String> moreWarnings, List<String> moreNotes) {
        return new Configuration(
                effective,
                errors,
                Stream.concat(warnings.stream(), moreWarnings.stream()).toList(),
                Stream.concat(notes.stream(), moreNotes.stream()).toList(),
                unusableFiles);
    }

    /** Returns a copy with the given capacity error. If there is already an error, returns this object. */
    public Configuration withCapacityError(String error) {
        return errors.isEmpty() ? new Configuration(desired, List.of(error), warnings, notes, unusableFiles) : this;
    }

    public void requireUsableFiles() {
        CommandFailure.refuseIfAny(unusableFiles.get());
    }
}
