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

    /** @throws IllegalStateException if the file cannot be read or created, or has no valid id */
    public static NodeId of(Path file) {
        try {
            return new NodeId(readOrCreate(file).strip());
        } catch (IllegalArgumentException e) {
            throw new IllegalStateException(
                    file + " does not contain a valid node id: write one, or remove the file to generate one", e);
        } catch (IOException e) {
            throw new IllegalStateException(
                    "cannot save this node's name in " + file + " (" + e.getMessage()
                            + "): write a :node-id, or let this user write there",
                    e);
        }
    }

    public static boolean isGenerated(NodeId node) {
        return node.name().matches("\\p{XDigit}{8}(-\\p{XDigit}{4}){3}-\\p{XDigit}{12}");
    }

    private static String readOrCreate(Path file) throws IOException {
        try {
            return OwnFiles.read(file, MAX_BYTES);
        } catch (NoSuchFileException missing) {
            OwnFiles.create(file, UUID.randomUUID() + "\n", OwnFiles.FOR_ALL);
            return OwnFiles.read(file, MAX_BYTES);
        }
    }
}
