// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.probe.SendExpect.UnexpectedException;
import java.io.IOException;
import java.util.regex.Pattern;

/** The check {@code :type :smtp} (RFC 5321), which reads the greeting, and then sends EHLO and QUIT. */
record SmtpCheck() implements Check {
    private static final Pattern LAST_LINE = Pattern.compile("(?m)^[0-9]{3}( [^\\r\\n]*)?\\r?\\n");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        SendExpect session = connection.sendExpect();
        require("220", session);
        require("250", session.send("EHLO " + probe.check().host().orElse("localhost") + "\r\n"));
        CheckResult result = connection.passed("SMTP 250");
        try {
            // Wait for the reply to QUIT. Otherwise the server logs an early disconnect.
            session.send("QUIT\r\n").expect(LAST_LINE);
        } catch (IOException closed) {
            // Ignore the error, because the check has already passed.
        }
        return result;
    }

    private static void require(String code, SendExpect session) throws IOException {
        String line = session.expect(LAST_LINE).group();
        if (!line.startsWith(code)) {
            throw new UnexpectedException("SMTP " + SendExpect.printable(line));
        }
    }
}
