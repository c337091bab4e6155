package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import io.weir.model.Settings;
import java.util.Map;
import java.util.Optional;

/** Port: the kernel's maps and hooks. Only the engine's thread calls it, so each map has one writer in user space. */
public interface Dataplane extends AutoCloseable {

    /**
     * Reads back everything that is installed, including the pins of an earlier process. A restart then writes only the
     * differences.
     *
     * @throws DataplaneException if a map cannot be read
     */
    Image read();

    /**
     * Carries out one write. Writes are idempotent.
     *
     * @throws DataplaneException if the kernel refused; the engine then reads back, and tries again later
     */
    void apply(Write write);

    /**
     * The writes of a change are done, so the data path may remove what they have left unused.
     *
     * @throws DataplaneException if the kernel refused
     */
    default void tidy() {}

    /**
     * Loads what SNI routes need, unless it is there. If the kernel refuses it, such routes can be written all the same, and
     * their listeners accept no connection.
     *
     * @return why the kernel refuses it, and what to do
     * @throws DataplaneException if loading fails for another reason
     */
    default Optional<String> loadDelayedBinding() {
        return Optional.empty();
    }

    /**
     * How the data path is attached, by interface name. {@link Write.Attach} may ask for {@code AUTO}; this is the mode that was
     * chosen, with the reason.
     */
    default Map<String, Attachment> attachments() {
        return Map.of();
    }

    /**
     * @param mode the attached mode, never {@code AUTO}
     * @param why one sentence for the operator
     */
    record Attachment(Settings.XdpMode mode, String why) {}

    /**
     * Links, addresses, routes or neighbours have changed: the data path must look up its cached next hops again.
     *
     * @throws DataplaneException if the kernel refuses; the engine tries again
     */
    default void networkChanged() {}

    /** Closes all descriptors. The data path stays as it is. */
    @Override
    void close();
}
