// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.config.schema.Value;
import io.weir.model.Cidr;
import io.weir.model.Prefixes;
import io.weir.model.SavedText;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/** {@code :allow} and {@code :deny}: prefixes, or a file with one in each line. Only a configuration's own text makes Weir read a file. */
final class PrefixesKind {
    private static final String ALLOWED =
            "write a vector of prefixes such as [\"10.0.0.0/8\"], or {:file \"/etc/weir/clients.txt\"}";

    /** More than the longest prefixes need, with a comment for each. */
    private static final int MAX_BYTES = 64 << 20;

    private static final Pattern SECOND_PREFIX = Pattern.compile(";\\s*[0-9a-fA-F]*[.:][0-9a-fA-F.:/]+(;.*)?");

    private static final Kind<Prefixes> LISTED = Kind.vectorOf(
                    Kind.parsed(Cidr::parse, "write a prefix or an address as a string"), ALLOWED)
            .as(Prefixes::of, Prefixes::all);

    /** The checksum is written so that a reload can tell a changed file. */
    private static final Kind<Prefixes> NAMED = Structure.<Prefixes>of(ALLOWED, keys -> {
        Optional<Path> file = keys.key("file", "")
                .required(
                        Kind.wholePath("write the whole path of the file"),
                        ALLOWED,
                        list -> list.file().orElseThrow());
        Optional<String> checksum = keys.key("checksum", "")
                .maybe(
                        Kind.text("[0-9a-f]{16}", "leave it out"),
                        "none",
                        list -> Optional.of(HexFormat.of().toHexDigits(list.checksum())));
        return file.map(path -> Prefixes.unread(
                path, checksum.map(HexFormat::fromHexDigitsToLong).orElse(0L)));
    });

    static final Kind<Prefixes> KIND = Kind.orMap(
            LISTED, NAMED.checked(PrefixesKind::read), list -> list.file().isPresent());

    private PrefixesKind() {}

    private static Optional<Prefixes> read(Value value, Prefixes named) {
        if (value.edn().line() == Edn.NO_LINE) {
            return Optional.of(named);
        }
        Path file = named.file().orElseThrow();
        try {
            if (!Files.readAttributes(file, BasicFileAttributes.class).isRegularFile()
                    || Files.size(file) > MAX_BYTES) {
                return value.refuse(file + " is no regular file of at most " + (MAX_BYTES >> 20) + " MiB");
            }
            return Optional.of(Prefixes.of(parse(SavedText.decode(Files.readAllBytes(file))), file));
        } catch (IOException unreadable) {
            String why = unreadable instanceof NoSuchFileException
                    ? "it does not exist"
                    : unreadable instanceof AccessDeniedException ? "this user may not" : unreadable.getMessage();
            return value.refuse("cannot read " + file + ": " + why);
        } catch (SavedText.NoTextException wrong) {
            return value.refuse(file + ": line " + wrong.line() + " " + wrong.getMessage());
        } catch (IllegalArgumentException wrong) {
            return value.refuse(file + ": " + wrong.getMessage());
        }
    }

    /** Published lists have comments after # or ;. A wrong line is not quoted, because the file may be a secret that was named by mistake. */
    private static List<Cidr> parse(String text) {
        List<Cidr> prefixes = new ArrayList<>();
        int number = 0;
        for (String line : (Iterable<String>) text.lines()::iterator) {
            number++;
            int comment = line.replace(';', '#').indexOf('#');
            String prefix = (comment < 0 ? line : line.substring(0, comment)).strip();
            try {
                if (!prefix.isEmpty()
                        && comment >= 0
                        && SECOND_PREFIX.matcher(line.substring(comment)).matches()) {
                    throw new IllegalArgumentException("a second prefix would count as a comment");
                }
                if (!prefix.isEmpty()) {
                    prefixes.add(Cidr.parse(prefix));
                }
            } catch (IllegalArgumentException none) {
                throw new IllegalArgumentException(
                        "line " + number + " is no prefix; write one in each line, such as 10.0.0.0/8", none);
            }
            if (prefixes.size() > Prefixes.MAX) {
                throw new IllegalArgumentException("it has more than " + Prefixes.MAX + " prefixes");
            }
        }
        return prefixes;
    }
}
