package io.weir.config;

import io.weir.model.SavedText;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;

/** Reads the text of a configuration file, with a size limit. */
final class FileText {

    /** Ten thousand proxies with ten targets each take about half of this. */
    static final int MAX_BYTES = 8 << 20;

    private FileText() {}

    static String of(Path file) {
        return of(file, MAX_BYTES);
    }

    static String of(Path file, int maxBytes) {
        try (InputStream stream = Files.newInputStream(file)) {
            byte[] bytes = stream.readNBytes(maxBytes + 1);
            if (bytes.length > maxBytes) {
                throw failure(file, 0, "is larger than " + (maxBytes >> 20) + " MiB");
            }
            return SavedText.decode(bytes);
        } catch (SavedText.NoTextException noText) {
            throw failure(file, noText.line(), String.valueOf(noText.getMessage()));
        } catch (NoSuchFileException missing) {
            throw failure(file, 0, "there is no such file");
        } catch (AccessDeniedException denied) {
            throw failure(file, 0, "may not be read by this user");
        } catch (IOException broken) {
            throw failure(
                    file, 0, Files.isDirectory(file) ? "is a directory" : "cannot be read: " + broken.getMessage());
        }
    }

    private static ConfigException failure(Path file, int line, String message) {
        return new ConfigException(file.toString(), List.of(new ConfigError("", line, message)));
    }
}
