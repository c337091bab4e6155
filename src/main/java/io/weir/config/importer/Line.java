// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;

/** A position in an imported file. Line numbers start at 1. */
record Line(Path file, int number) {

    @Override
    public String toString() {
        return file + ":" + number;
    }
}
