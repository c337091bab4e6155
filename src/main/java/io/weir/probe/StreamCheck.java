// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import java.io.IOException;
import java.net.Socket;
import java.util.List;

/** A TCP or TLS health check. It connects, and can then send configured data and check the response. */
record StreamCheck() implements Check {

    /** How long to wait for a MySQL server's greeting. */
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
        // Try a MySQL login, in case the target is a MySQL server. MySQL blocks a host after too many connections
        // without a login.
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
