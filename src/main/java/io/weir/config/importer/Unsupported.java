// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

/** Thrown for a valid directive that Weir can neither reproduce nor safely ignore. The message says what to do. */
final class Unsupported extends RuntimeException {

    private static final long serialVersionUID = 1;

    Unsupported(String advice) {
        super(advice, null, false, false);
    }
}
