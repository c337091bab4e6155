// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import java.nio.file.Path;

record Line(Path file, int number) {

    @Override
    public String toString() {
        return file + ":" + number;
    }
}
