// SPDX-License-Identifier: Apache-2.0
package io.weir.config.keys;

import io.weir.config.edn.Edn;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.config.schema.Value;
import io.weir.model.Cidr;
import io.weir.model.Prefixes;
import java.nio.file.Path;
import java.util.HexFormat;
import java.util.Optional;

/**
 * The value of {@code :allow} and {@code :deny}: a vector of prefixes, or a file with one prefix per line. The file is
 * read only for EDN text, never for JSON from the admin API.
 */
final class PrefixesKind {
    private static final String ALLOWED =
            "write a vector of prefixes such as [\"10.0.0.0/8\"], or {:file \"/etc/weir/clients.txt\"}";

    private static final Kind<Prefixes> LISTED = Kind.vectorOf(
                    Kind.parsed(Cidr::parse, "write a prefix or an address as a string"), ALLOWED)
            .as(Prefixes::of, Prefixes::all);

    /** The form {@code {:file "path"}}. The output includes a checksum, so a reload can detect a changed file. */
    private static final Kind<Prefixes> NAMED = Structure.<Prefixes>of(ALLOWED, keys -> {
        Optional<Path> file = keys.key("file", "")
                .required(
                        Kind.wholePath("write the absolute path of the file"),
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
        return value.edn().line() == Edn.NO_LINE
                ? Optional.of(named)
                : value.attempt(() -> PrefixFiles.contentOf(named));
    }
}
