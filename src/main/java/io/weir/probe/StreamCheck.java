// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.IOException;
import java.util.List;

/** {@code :type :tcp} and {@code :tls}: connects, and goes through the configured steps. */
record StreamCheck() implements Check {

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        List<CheckOptions.Step> steps = probe.check().options().steps();
        connection.dialogue(probe).run(steps);
        return connection.passed(
                steps.stream().anyMatch(step -> step.expect().isPresent()) ? "answered as expected" : "connected");
    }
}
