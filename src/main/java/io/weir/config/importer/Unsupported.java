// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

/**
 * A valid directive that Weir cannot reproduce, and that cannot be safely ignored. The message has the reason and
 * advice.
 */
final class Unsupported extends RuntimeException {

    private static final long serialVersionUID = 1;

    Unsupported(String advice) {
        super(advice, null, false, false);
    }
}
