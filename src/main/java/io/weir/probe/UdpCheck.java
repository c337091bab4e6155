// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.IOException;
import java.util.List;
import java.util.regex.Pattern;

/** The UDP health check. If no expected response is configured, silence passes the check and an ICMP error fails it. */
record UdpCheck() implements Check {
    private static final Pattern ANYTHING = Pattern.compile("(?s).");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        List<CheckOptions.Step> steps = probe.check().options().steps();
        SendExpect session = connection.openUdp();
        var first = steps.stream().findFirst().flatMap(CheckOptions.Step::send);
        if (first.isEmpty() || first.get().bytes().length == 0) {
            session.send("\n"); // a connected Java socket cannot send an empty datagram
        }
        session.run(steps);
        if (probe.expectsReply()) {
            return connection.passed("answered as expected");
        }
        try {
            session.expect(ANYTHING);
            return connection.passed("answered");
        } catch (IOException e) {
            if (!connection.hasExpired()) {
                throw e;
            }
            return connection.passed("no reply, and no ICMP error");
        }
    }
}
