// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.IOException;
import java.net.Socket;
import java.util.List;

/** A TCP or TLS health check. It connects, and can then send configured data and check the response. */
record StreamCheck() implements Check {

    /** How long {@link #connectOnly} waits for a greeting, in case the target is a MySQL server. */
    private static final int GREETING_TIMEOUT_MS = 100;

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        List<CheckOptions.Step> steps = probe.check().options().steps();
        if (steps.isEmpty() && !probe.hasTls()) {
            return connectOnly(probe, connection);
        }
        connection.sendExpect().run(steps);
        return connection.passed(probe.expectsReply() ? "answered as expected" : "connected");
    }

    /** Checks that the target accepts connections. A SYN-ACK is enough, unless the check must send a PROXY header. */
    private static CheckResult connectOnly(Probe probe, CheckConnection connection) throws IOException {
        if (probe.clientPath().header().isEmpty()) {
            connection.halfOpen();
            return connection.passed("connected");
        }
        Socket socket = connection.openStream();
        CheckResult result = connection.passed("connected");
        // The target may be a MySQL server, which would block this host after too many connections without a login
        // attempt. So try to log in.
        try {
            socket.setSoTimeout(GREETING_TIMEOUT_MS);
            MysqlCheck.logIn(
                    connection.sendExpect(socket.getInputStream(), socket.getOutputStream()), MysqlCheck.DEFAULT_USER);
        } catch (IOException otherProtocol) {
            // Ignore the error: the check only needs the TCP connection to succeed.
        }
        return result;
    }
}
