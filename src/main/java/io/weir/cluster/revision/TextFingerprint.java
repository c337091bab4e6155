// SPDX-License-Identifier: Apache-2.0
package io.weir.cluster.revision;

import io.weir.model.Hashes;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.stream.Stream;

/** A short hash of texts: the first 16 hexadecimal digits of their SHA-256. */
public final class TextFingerprint {

    private TextFingerprint() {}

    public static String of(Stream<String> parts) {
        MessageDigest digest = Hashes.sha256();
        parts.forEach(part -> digest.update(part.getBytes(StandardCharsets.UTF_8)));
        return HexFormat.of().formatHex(digest.digest(), 0, Long.BYTES);
    }
}
