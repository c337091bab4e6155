package io.weir.model;

import io.weir.model.SavedText.NoTextException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;

/** A file that holds a key on one line. */
public final class KeyFile {

    /** The error for a file without read permission. It is appended to the file's name. */
    public static final String NOT_READABLE =
            "may not be read by this user: make its group one of this user's (chgrp), and let that read it (chmod g+r)";

    private KeyFile() {}

    /** The key, without what editors add around it: byte-order marks, blanks and line ends. */
    public static String text(byte[] file) {
        try {
            return text(SavedText.decode(file));
        } catch (NoTextException noText) {
            return text(new String(file, StandardCharsets.ISO_8859_1));
        }
    }

    /** Trims a key that does not come from a file in the same way. */
    public static String text(String key) {
        return key.replace("\ufeff", "").replace('\u00a0', ' ').strip();
    }

    /**
     * The file's name for error messages. Users often write the key itself in place of the file name, so the name is
     * hidden unless the file or its directory exists, or the name has an extension.
     */
    public static String name(Path file) {
        Path folder = file.getParent();
        boolean isName = Files.exists(file)
                || folder != null && Files.isDirectory(folder)
                || file.toString().matches(".*\\.[A-Za-z]{1,8}");
        return isName ? file.toString() : "(its name is not shown: it could be the key itself)";
    }
}
