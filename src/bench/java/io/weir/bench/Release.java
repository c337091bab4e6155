// SPDX-License-Identifier: Apache-2.0
package io.weir.bench;

import java.util.Locale;

/** Earlier releases of Weir that serve as baselines for performance goals. */
enum Release {
    F321F1A,
    DCE33878;

    /** The abbreviated id of the release's commit. */
    String commit() {
        return name().toLowerCase(Locale.ROOT);
    }

    boolean matches(Checkout checkout) {
        return checkout.name().startsWith(commit());
    }
}
