package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import java.util.List;

/** A wish that cannot be fulfilled on this host. The message is one line that says why, and what to do. */
public final class SetupException extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final transient List<Part> parts;

    SetupException(String message, Part... parts) {
        super(message);
        this.parts = List.of(parts);
    }

    /** The parts of the wish of which one has to change, the likeliest first. */
    public List<Part> parts() {
        return parts;
    }
}
