// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

/** Thrown for input that keepalived, HAProxy or nginx would itself reject. */
final class InvalidInput extends RuntimeException {

    private static final long serialVersionUID = 1;

    InvalidInput(Line line, String cause) {
        super(line + ": " + cause, null, false, false);
    }
}
