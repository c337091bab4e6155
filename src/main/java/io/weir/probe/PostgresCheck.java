// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.SendExpect.UnexpectedException;
import java.io.IOException;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The PostgreSQL health check (protocol 3.0). The check fails if the server is starting, stopping or out of
 * connections. A password request or a rejected user does not count as a failure.
 */
record PostgresCheck() implements Check {
    private static final int VERSION = 3 << 16;

    /**
     * These SQLSTATE codes mean that a healthy server has denied the login. Either authorization failed (class 28), or
     * the database is missing, forbidden or closed.
     */
    private static final Pattern DENIED = Pattern.compile("28...|3D000|42501|55000");

    /** Matches the header of a PostgreSQL message: its type and length. */
    private static final Pattern HEADER = Pattern.compile("(?s)^([A-Za-z])\\x00\\x00(.)(.)");

    private static final String AUTHENTICATION_OK = "R\0\0\0\0";

    /** The start of a DataRow message that has one column of one byte. */
    private static final String ROW = "D\0\1\0\0\0\1";

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        CheckOptions options = probe.check().options();
        String startup = SendExpect.bigEndian(VERSION, 4) + "user\0"
                + options.user().orElse("weir") + "\0database\0postgres\0application_name\0weir\0\0";
        SendExpect session = connection.sendExpect().send(message("", startup));
        String reply = receive(session, "REZ");
        if (reply.equals(AUTHENTICATION_OK)) {
            reply = receive(session, "EZ");
        }
        CheckResult result = connection.passed("PostgreSQL accepts connections");
        if (!reply.startsWith("Z")) {
            boolean isDenied =
                    reply.startsWith("R") || DENIED.matcher(field(reply, 'C')).matches();
            if (options.role().isPresent() || !isDenied) {
                throw failure(reply);
            }
            return result;
        }
        if (options.role().isPresent()) {
            String row = receive(session.send(message("Q", "select pg_is_in_recovery()\0")), "DE");
            if (!row.startsWith(ROW)) {
                throw failure(row);
            }
            receive(session, "Z");
            result = connection.roleResult(row.equals(ROW + "f"), options.role().get());
        }
        session.send(message("X", ""));
        return result;
    }

    /** Skips messages until one has a type listed in {@code types}, and returns that message's type and body. */
    private static String receive(SendExpect session, String types) throws IOException {
        while (true) {
            MatchResult header = session.expect(HEADER);
            int length =
                    header.group(2).charAt(0) << Byte.SIZE | header.group(3).charAt(0);
            String body = session.read(Math.max(0, length - 4));
            if (types.contains(header.group(1))) {
                return header.group(1) + body;
            }
        }
    }

    private static String field(String error, char code) {
        return Stream.of(error.substring(1).split("\0", -1))
                .filter(field -> field.indexOf(code) == 0)
                .map(field -> field.substring(1))
                .findFirst()
                .orElse("");
    }

    private static UnexpectedException failure(String reply) {
        String error = reply.startsWith("R") ? "it asks for a password, so its role is not known" : field(reply, 'M');
        return new UnexpectedException("PostgreSQL: " + SendExpect.printable(error));
    }

    private static String message(String type, String body) {
        return type + SendExpect.bigEndian(body.length() + 4, 4) + body;
    }
}
