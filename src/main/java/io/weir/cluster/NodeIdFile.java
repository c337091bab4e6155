package io.weir.cluster;

import io.weir.linux.files.OwnFiles;
import io.weir.model.NodeId;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.UUID;

/** Stores a generated node id in a one-line file. */
public final class NodeIdFile {

    private static final int MAX_BYTES = 4096;

    private NodeIdFile() {}

    /**
     * Reads the node id. If the file is missing, generates an id and writes it.
     *
     * @throws IllegalStateException if the file cannot be read or written, or has no valid id
     */
    public static NodeId of(Path file) {
        try {
            return read(file);
        } catch (NoSuchFileException first) {
            return make(file);
        } catch (IOException e) {
            throw unreadable(file, e);
        }
    }

    /** Whether Weir generated this id. An operator may also write an id into the file. */
    public static boolean isGenerated(NodeId node) {
        return node.name().matches("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");
    }

    private static NodeId read(Path file) throws IOException {
        String text = OwnFiles.read(file, MAX_BYTES).strip();
        try {
            return new NodeId(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(
                    file + " does not contain a valid node id: write one, or remove the file to generate one", e);
        }
    }

    private static NodeId make(Path file) {
        try {
            OwnFiles.create(file, UUID.randomUUID() + "\n", OwnFiles.FOR_ALL);
            return read(file);
        } catch (IOException e) {
            throw unreadable(file, e);
        }
    }

    private static IllegalStateException unreadable(Path file, IOException e) {
        return new IllegalStateException(
                "cannot keep this node's name in " + file + " (" + e.getMessage()
                        + "): write a :node-id, or let this user write there",
                e);
    }
}
