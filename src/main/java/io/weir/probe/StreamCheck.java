// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.IOException;
import java.net.Socket;
import java.util.List;

/** {@code :type :tcp} and {@code :tls}: connects, and runs the configured steps. */
record StreamCheck() implements Check {

    /** How long a check that has sent a PROXY header waits for the greeting of MySQL. */
    private static final int GREETING_TIMEOUT_MS = 100;

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        List<CheckOptions.Step> steps = probe.check().options().steps();
        if (steps.isEmpty() && !probe.hasTls()) {
            return connectOnly(probe, connection);
        }
        connection.dialogue(probe).run(steps);
        return connection.passed(
                steps.stream().anyMatch(step -> step.expect().isPresent()) ? "answered as expected" : "connected");
    }

    /**
     * Checks only that the target accepts connections. Sending a PROXY header completes the TCP handshake, so the check
     * then also attempts a MySQL login; otherwise a MySQL server would block this host.
     */
    private static CheckResult connectOnly(Probe probe, CheckConnection connection) throws IOException {
        if (probe.way().header().isEmpty()) {
            connection.halfOpen(probe);
            return connection.passed("connected");
        }
        Socket socket = connection.stream(probe);
        CheckResult result = connection.passed("connected");
        try {
            socket.setSoTimeout(GREETING_TIMEOUT_MS);
            MysqlCheck.logIn(
                    connection.dialogue(socket.getInputStream(), socket.getOutputStream()), MysqlCheck.DEFAULT_USER);
        } catch (IOException otherProtocol) {
            // the check needs only the connection
        }
        return result;
    }
}
