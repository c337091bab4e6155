// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

/** A parse error whose message already suggests a fix, so the caller must not append another suggestion. */
public final class AdvisingException extends IllegalArgumentException {

    private static final long serialVersionUID = 1L;

    public AdvisingException(String message) {
        super(message);
    }
}
