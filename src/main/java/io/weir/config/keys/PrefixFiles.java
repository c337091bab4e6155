// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.config.schema.Value;
import io.weir.model.Cidr;
import io.weir.model.KeyFile;
import io.weir.model.Prefixes;
import io.weir.model.SavedText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;

/** Parses {@code :allow} and {@code :deny}, and loads the prefix files that they refer to. */
public final class PrefixFiles {

    /** The maximum file size. It is enough for the longest allowed list of IPv6 prefixes, each with a comment. */
    private static final int MAX_BYTES = 64 << 20;

    private static final Pattern SECOND_PREFIX = Pattern.compile(";\\s*[0-9a-fA-F]*[.:][0-9a-fA-F.:/]+(;.*)?");

    private static final ScopedValue<UnaryOperator<Prefixes>> SOURCE = ScopedValue.newInstance();

    private static final String HINT =
            "write a vector of prefixes such as [\"10.0.0.0/8\"], or {:file \"/etc/weir/clients.txt\"}";

    private static final Kind<Path> PATH = Kind.absolutePath("write the absolute path of the file");
    private static final Kind<String> CHECKSUM = Kind.text("[0-9a-f]{16}", "leave it out");
    private static final Kind<Prefixes> INLINE = Kind.vectorOf(
                    Kind.parsed(Cidr::parse, "write a prefix or an address as a string"), HINT)
            .as(Prefixes::of, Prefixes::all);

    /** Parses {@code {:file "path"}}. Weir adds a {@code :checksum} to detect changes to the file. */
    private static final Kind<Prefixes> FILE = Structure.<Prefixes>of(HINT, keys -> {
        Optional<Path> file =
                keys.key("file", "").required(PATH, HINT, list -> list.file().orElseThrow());
        Optional<String> checksum = keys.key("checksum", "")
                .maybe(CHECKSUM, "none", list -> Optional.of(HexFormat.of().toHexDigits(list.checksum())));
        return file.map(path -> Prefixes.unread(
                path, checksum.map(HexFormat::fromHexDigitsToLong).orElse(0L)));
    });

    /**
     * Parses a list of prefixes, given inline or as a file name. An admin API request (JSON) cannot make Weir open a
     * file. It can only refer to a file that Weir has already loaded.
     */
    static final Kind<Prefixes> KIND = Kind.orMap(
            INLINE, FILE.checked(PrefixFiles::contentOf), list -> list.file().isPresent());

    private PrefixFiles() {}

    /**
     * Runs {@code parser} with a custom loader for files of IP prefixes.
     *
     * @param source loads one file, or throws IllegalArgumentException with a message for the user
     */
    public static <T> T withSource(Function<Path, Prefixes> source, Supplier<T> parser) {
        Map<Path, Prefixes> cache = new HashMap<>();
        return ScopedValue.where(SOURCE, ref -> cache.computeIfAbsent(ref.file().orElseThrow(), source))
                .call(parser::get);
    }

    public static <T> T withoutReading(Supplier<T> parser) {
        return ScopedValue.where(SOURCE, UnaryOperator.identity()).call(parser::get);
    }

    private static Optional<Prefixes> contentOf(Value value, Prefixes ref) {
        if (value.edn().line() == Edn.NO_LINE) {
            return Optional.of(ref);
        }
        return value.attempt(() ->
                SOURCE.isBound() ? SOURCE.get().apply(ref) : read(ref.file().orElseThrow()));
    }

    /** @throws IllegalArgumentException if the file cannot be read or has an invalid line */
    public static Prefixes read(Path file) {
        try {
            if (Files.readAttributes(file, BasicFileAttributes.class).isRegularFile()
                    && Files.size(file) <= MAX_BYTES) {
                return Prefixes.of(parse(SavedText.decode(Files.readAllBytes(file))), file);
            }
        } catch (IOException unreadable) {
            throw new IllegalArgumentException("cannot read " + file + ": " + KeyFile.reason(unreadable), unreadable);
        } catch (SavedText.NoTextException invalid) {
            throw new IllegalArgumentException(file + ": line " + invalid.line() + " " + invalid.getMessage(), invalid);
        } catch (IllegalArgumentException invalid) {
            throw new IllegalArgumentException(file + ": " + invalid.getMessage(), invalid);
        }
        throw new IllegalArgumentException(file + " is not a regular file of at most " + (MAX_BYTES >> 20) + " MiB");
    }

    /**
     * Parses one prefix per line. A '#' or ';' starts a comment. Error messages do not quote the invalid line, because
     * the configuration may name a file with secrets by mistake.
     */
    private static List<Cidr> parse(String text) {
        List<Cidr> prefixes = new ArrayList<>();
        int lineNumber = 0;
        for (String line : (Iterable<String>) text.lines()::iterator) {
            lineNumber++;
            int comment = line.replace(';', '#').indexOf('#');
            String prefix = (comment < 0 ? line : line.substring(0, comment)).strip();
            if (prefix.isEmpty()) {
                continue;
            }
            try {
                if (comment >= 0
                        && SECOND_PREFIX.matcher(line.substring(comment)).matches()) {
                    throw new IllegalArgumentException("a second prefix would count as a comment");
                }
                prefixes.add(Cidr.parse(prefix));
            } catch (IllegalArgumentException invalid) {
                throw new IllegalArgumentException(
                        "line " + lineNumber + " is not a valid prefix; write one per line, such as 10.0.0.0/8",
                        invalid);
            }
            if (prefixes.size() > Prefixes.MAX) {
                throw new IllegalArgumentException("it has more than " + Prefixes.MAX + " prefixes");
            }
        }
        return prefixes;
    }
}
