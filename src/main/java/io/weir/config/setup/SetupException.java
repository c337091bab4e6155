package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import java.util.List;

/** A setup request that cannot be fulfilled on this host. The message is one line with the reason and the fix. */
public final class SetupException extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final transient List<Part> parts;

    SetupException(String message, Part... parts) {
        super(message);
        this.parts = List.of(parts);
    }

    /** The parts of the request that may need to change, the most likely one first. */
    public List<Part> parts() {
        return parts;
    }
}
