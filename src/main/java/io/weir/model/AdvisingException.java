// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** A parse error whose message already says what to write instead. The caller must not append its generic advice. */
public final class AdvisingException extends IllegalArgumentException {

    private static final long serialVersionUID = 1L;

    public AdvisingException(String message) {
        super(message);
    }
}
