// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

/** A directive that is valid in its program, and whose loss breaks something. The message says why, and what to do. */
final class Unsupported extends RuntimeException {

    private static final long serialVersionUID = 1;

    Unsupported(String advice) {
        super(advice, null, false, false);
    }
}
