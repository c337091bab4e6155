package io.weir.cli;

import io.weir.model.Desired;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * A configuration file that was parsed without errors, and the messages about it. Each message is one line.
 *
 * @param errors the reasons why {@code weir run} would still refuse the file; empty if it would run
 * @param warnings settings that have no effect, or whose effect is probably unintended
 * @param notes remarks that require no change
 * @param unusableFiles a function that returns an error for each invalid key file or certificate file. It skips files
 *     that this process cannot read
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
