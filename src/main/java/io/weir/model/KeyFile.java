package io.weir.model;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;

/** Reads a secret key that is stored as one line in a file. */
public final class KeyFile {

    private static final int MAX_BYTES = 1 << 20;

    /** The error message for an unreadable key file. Callers put the file's name in front of it. */
    public static final String NOT_READABLE =
            "may not be read by this user: assign it to one of this user's groups (chgrp), and make it group-readable (chmod g+r)";

    private KeyFile() {}

    /** Extracts the key, removing the byte-order marks, blanks and line ends that editors add. */
    public static String text(byte[] file) {
        return text(SavedText.decodeOrLatin1(file));
    }

    public static String text(String key) {
        return key.replace("\ufeff", "").replace('\u00a0', ' ').strip();
    }

    /**
     * Returns a key file's name for error messages. Hides a name that does not look like a path, because the user may
     * have entered the secret key itself by mistake.
     */
    public static String name(Path file) {
        Path parent = file.getParent();
        boolean isPath = Files.exists(file)
                || parent != null && Files.isDirectory(parent)
                || file.toString().matches(".*\\.[A-Za-z]{1,8}");
        return isPath ? file.toString() : "(its name is not shown: it could be the key itself)";
    }

    public static String reason(Exception failure) {
        return switch (failure) {
            case NoSuchFileException _ -> "it does not exist";
            case AccessDeniedException _ -> "permission denied";
            default -> String.valueOf(failure.getMessage());
        };
    }

    /** Reads a small regular file. Pipes are rejected, because reading one may block. */
    public static byte[] read(Path file) throws IOException {
        if (Files.exists(file) && !Files.isRegularFile(file)) {
            throw new FileSystemException(file.toString(), null, "it is not a regular file");
        }
        try (InputStream stream = Files.newInputStream(file)) {
            byte[] bytes = stream.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new FileSystemException(file.toString(), null, "it is larger than " + (MAX_BYTES >> 20) + " MiB");
            }
            return bytes;
        }
    }
}
