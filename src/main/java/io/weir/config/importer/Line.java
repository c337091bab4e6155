// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;

/** A file name and a line number, which starts at 1. */
record Line(Path file, int number) {

    @Override
    public String toString() {
        return file + ":" + number;
    }
}
