package io.weir.config.setup;

import io.weir.config.setup.SetupRequest.Part;
import java.util.List;

/** A setup request that cannot be fulfilled on this host. The message is one line with the reason and the fix. */
public final class SetupException extends RuntimeException {

    private static final long serialVersionUID = 1;

    private final transient List<Part> parts;

    public SetupException(String message, Part... parts) {
        super(message);
        this.parts = List.of(parts);
    }

    /** Returns the parts of the setup request that the user may need to change, starting with the most likely. */
    public List<Part> parts() {
        return parts;
    }
}
