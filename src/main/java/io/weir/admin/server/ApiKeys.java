package io.weir.admin.server;

import io.weir.admin.routes.Route.Access;
import io.weir.model.AdminApi;
import io.weir.model.Hashes;
import io.weir.model.KeyFile;
import io.weir.model.UnusableFileException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Optional;

/** The valid API keys. To compare keys in constant time, this class compares their fixed-length digests. */
final class ApiKeys {

    private static final String KEY_FORMAT = "a key is one line of at least 8 characters without spaces";

    /** The digest of the full-access API key; empty if that key is not configured. */
    private final byte[] full;

    /** The digest of the read-only API key; empty if that key is not configured. */
    private final byte[] readOnly;

    private ApiKeys(Optional<String> full, Optional<String> readOnly) {
        this.full = full.map(Hashes::sha256).orElse(new byte[0]);
        this.readOnly = readOnly.map(Hashes::sha256).orElse(new byte[0]);
    }

    static ApiKeys of(AdminApi settings) {
        Optional<String> full = settings.apiKey().or(() -> settings.apiKeyFile().map(ApiKeys::read));
        Optional<String> readOnly = settings.readOnlyKeyFile().map(ApiKeys::read);
        if (full.isPresent() && full.equals(readOnly)) {
            throw new UnusableFileException("the read-only key "
                    + settings.readOnlyKeyFile().orElseThrow() + " is the same as the full key: use a different key");
        }
        return new ApiKeys(full, readOnly);
    }

    static String read(Path file) {
        String subject = "the key file " + KeyFile.name(file);
        try {
            if (Files.isDirectory(file)) {
                throw new IllegalStateException(subject + " is a directory: write the path of a file");
            }
            if (Files.getPosixFilePermissions(file).contains(PosixFilePermission.OTHERS_READ)) {
                throw new IllegalStateException(subject + " can be read by everyone: chmod o= " + file);
            }
            String text = KeyFile.text(KeyFile.read(file));
            if (!text.matches("[\\x21-\\x7e]{" + AdminApi.MIN_KEY_LENGTH + "," + AdminApi.MAX_KEY_LENGTH + "}")) {
                throw new UnusableFileException(subject + " holds no key: " + KEY_FORMAT);
            }
            return text;
        } catch (NoSuchFileException missing) {
            // Omit the caught exception, because it quotes the file name. The user may have entered the secret API key
            // as the file name by mistake.
            throw new IllegalStateException(subject + " does not exist: create it; " + KEY_FORMAT);
        } catch (AccessDeniedException e) {
            throw new IllegalStateException(subject + " " + KeyFile.NOT_READABLE, e);
        } catch (IOException e) {
            throw new IllegalStateException(subject + " cannot be read: " + e.getMessage(), e);
        }
    }

    boolean isEmpty() {
        return full.length == 0 && readOnly.length == 0;
    }

    boolean isSameAs(ApiKeys other) {
        return Arrays.equals(full, other.full) && Arrays.equals(readOnly, other.readOnly);
    }

    /** Returns the access level of an API key. A wrong key gets the lowest level, {@code ANYONE}. */
    Access accessOf(String key) {
        byte[] digest = Hashes.sha256(key);
        boolean isFull = MessageDigest.isEqual(digest, full);
        boolean isReadOnly = MessageDigest.isEqual(digest, readOnly);
        if (isFull) {
            return Access.WRITE;
        }
        return isReadOnly ? Access.CLIENTS : Access.ANYONE;
    }
}
