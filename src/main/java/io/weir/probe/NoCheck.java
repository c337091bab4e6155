// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import java.io.IOException;
import java.time.Duration;

/** {@code :type :none}. */
record NoCheck() implements Check {

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        return new CheckResult.Passed(Duration.ZERO, "not checked");
    }
}
