// SPDX-License-Identifier: Apache-2.0
package io.weir.linux;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/** Reads files of /proc and /sys. A missing or unreadable file counts as empty. */
public final class KernelFile {

    private KernelFile() {}

    public static List<String> lines(String path) {
        try {
            // Files.readString would truncate a sysctl file: it reads 1 byte first, and the next read returns EOF.
            return Files.readAllLines(Path.of(path), StandardCharsets.ISO_8859_1);
        } catch (IOException absent) {
            return List.of();
        }
    }

    public static String text(String path) {
        return String.join("\n", lines(path));
    }
}
