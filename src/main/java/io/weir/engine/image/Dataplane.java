package io.weir.engine.image;

import io.weir.engine.DataplaneException;
import io.weir.model.Settings;
import java.util.Map;
import java.util.Optional;

/**
 * Access to the BPF maps and programs. Only the engine's thread calls it, so user space has a single writer. If the
 * kernel refuses a call, the method throws {@link DataplaneException}, and the engine retries later.
 */
public interface Dataplane extends AutoCloseable {

    /**
     * Reads the current maps and attachments, including those that an earlier process has pinned. After a restart, the
     * engine therefore has to write only the differences.
     */
    Image read();

    /** Applies one idempotent write to the data path. If it fails, the engine rereads the maps. */
    void apply(Write write);

    /** Removes map entries that have become unused. Called after all writes of a change. */
    void removeUnused();

    /**
     * Loads the BPF programs for SNI routing, unless they are already loaded. SNI routes may be written earlier, but
     * their listeners accept no connections until the programs are loaded.
     *
     * @return an error message if the kernel rejects them
     * @throws DataplaneException on any other failure
     */
    Optional<String> loadSniPrograms();

    /** The actual attach mode of each interface, by name. */
    Map<String, Attachment> attachments();

    /** An interface's actual attach mode (never {@code AUTO}), with a one-sentence explanation for the operator. */
    record Attachment(Settings.XdpMode mode, String reason) {}

    /** Invalidates the cached next hops, after links, addresses, routes or neighbours have changed. */
    void networkChanged();

    /** Closes all file descriptors. The data path keeps forwarding. */
    @Override
    void close();
}
