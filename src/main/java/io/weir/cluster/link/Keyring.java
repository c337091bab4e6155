package io.weir.cluster.link;

import io.weir.model.KeyFile;
import io.weir.model.Plural;
import io.weir.model.SavedText;
import io.weir.model.UnusableFileException;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.crypto.SecretKey;

/**
 * The keys of a cluster. When node A connects to node B, they use the first key in A's keyring that B also has. The
 * order of B's keys does not matter.
 *
 * <p>The file has one 32-byte key per line, written as 44 characters of Base64 (standard or URL-safe) or as 64
 * hexadecimal digits. Blank lines and text after {@code #} are ignored. {@code openssl rand -base64 32} makes a key.
 */
public final class Keyring {

    /** The keyring's size limit. More keys would suggest that old ones were never removed after a rotation. */
    static final int MAX_KEYS = 8;

    private static final int MAX_FILE_BYTES = 64 << 10;
    private static final String KEY_FORMAT =
            "a key is 32 bytes, as 44 characters of Base64 or 64 of hexadecimal; make one with"
                    + " 'openssl rand -base64 32'";
    private static final Set<PosixFilePermission> WORLD_ACCESS = Set.of(
            PosixFilePermission.OTHERS_READ, PosixFilePermission.OTHERS_WRITE, PosixFilePermission.OTHERS_EXECUTE);

    private final List<ClusterKey> keys;

    private Keyring(List<ClusterKey> keys) {
        this.keys = List.copyOf(keys);
    }

    public static Keyring none() {
        return new Keyring(List.of());
    }

    /** @throws IllegalStateException if the file is unusable. The message has the path, the line and the reason */
    public static Keyring read(Path file) {
        String origin = "the keyring " + file;
        try {
            if (Files.isDirectory(file)) {
                throw new IllegalStateException(origin + " is a directory: write the path of a file");
            }
            if (Files.getPosixFilePermissions(file).stream().anyMatch(WORLD_ACCESS::contains)) {
                throw new IllegalStateException(origin + " is open to everyone: chmod o= " + file);
            }
            if (Files.size(file) > MAX_FILE_BYTES) {
                throw new IllegalStateException(origin + " is too large: " + KEY_FORMAT);
            }
            return parse(origin, SavedText.decodeOrLatin1(Files.readAllBytes(file)));
        } catch (NoSuchFileException e) {
            throw new IllegalStateException(origin + " does not exist: create it, one key per line; " + KEY_FORMAT, e);
        } catch (AccessDeniedException e) {
            throw new IllegalStateException(origin + " " + KeyFile.NOT_READABLE, e);
        } catch (IOException e) {
            throw new IllegalStateException(origin + " cannot be read: " + e.getMessage(), e);
        }
    }

    /** @param origin the origin of the text, such as a file name; error messages start with it */
    public static Keyring parse(String origin, String text) {
        List<ClusterKey> keys = new ArrayList<>();
        String[] lines = text.split("\\R", -1);
        for (int i = 0; i < lines.length; i++) {
            String line =
                    lines[i].replaceFirst("#.*", "").replace('\u00a0', ' ').strip();
            if (line.isEmpty()) {
                continue;
            }
            String prefix = origin + ", line " + (i + 1) + ": ";
            ClusterKey key =
                    parseKey(line).orElseThrow(() -> new UnusableFileException(prefix + "no key; " + KEY_FORMAT));
            if (keys.stream().anyMatch(other -> other.hasSameSecret(key))) {
                throw new UnusableFileException(prefix + "duplicate key; remove it");
            }
            keys.add(key);
        }
        if (keys.isEmpty()) {
            throw new UnusableFileException(origin + " holds no key: " + KEY_FORMAT);
        }
        if (keys.size() > MAX_KEYS) {
            throw new UnusableFileException(origin + " holds " + keys.size() + " keys, at most " + MAX_KEYS
                    + ": remove the keys that no node uses");
        }
        return new Keyring(keys);
    }

    /** Parses a hex or Base64 key; empty if invalid. Does not throw, because an exception could leak the key. */
    private static Optional<ClusterKey> parseKey(String line) {
        try {
            byte[] bytes = line.length() == 64
                    ? HexFormat.of().parseHex(line)
                    : Base64.getDecoder().decode(line.replace('-', '+').replace('_', '/'));
            return bytes.length == ClusterKey.BYTES ? Optional.of(new ClusterKey(bytes)) : Optional.empty();
        } catch (IllegalArgumentException noKey) {
            return Optional.empty();
        }
    }

    /** Runs a handshake's algorithms once with throwaway keys, because their first use takes over 100 ms. */
    public static void warmUpCryptography() {
        EphemeralKey pair = EphemeralKey.generate(new SecureRandom());
        byte[] publicKey = pair.publicKey();
        try {
            SecretKey key = new ClusterKey(publicKey).derive(pair.agree(publicKey), publicKey, publicKey);
            new SessionCipher(key).seal((byte) 0, new byte[0], new byte[1 + SessionCipher.TAG_BYTES], 0);
        } catch (RefusedLinkException e) {
            throw new IllegalStateException("X25519 refused a public key that it had generated", e);
        }
    }

    public int size() {
        return keys.size();
    }

    /** Returns the key ids, which are safe to log. */
    public Optional<String> ids() {
        return Optional.of(keys.stream().map(ClusterKey::name).collect(Collectors.joining(", ")))
                .filter(ids -> !ids.isEmpty());
    }

    boolean isEmpty() {
        return keys.isEmpty();
    }

    List<ClusterKey> keys() {
        return keys;
    }

    Keyring with(List<ClusterKey> extra) {
        return new Keyring(Stream.concat(keys.stream(), extra.stream()).toList());
    }

    Optional<ClusterKey> byId(long id) {
        return keys.stream().filter(key -> key.id() == id).findFirst();
    }

    @Override
    public String toString() {
        return Plural.of(keys.size(), "key");
    }
}
