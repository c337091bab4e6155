// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.Dialogue.UnexpectedException;
import java.io.IOException;
import java.util.Objects;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** {@code :type :postgres}, by version 3.0 of its protocol. A server works if it asks for a password or rejects the user, but not while it starts, stops or has no free connection. */
record PostgresCheck() implements Check {
    private static final int VERSION = 3 << 16;

    /** The class of SQLSTATE. */
    private static final String NOT_AUTHORIZED = "28";

    /** A request for a password, an ErrorResponse with its code and message, or ReadyForQuery. */
    private static final Pattern LOGIN = Pattern.compile(
            "(?s)^R\\x00{3}.\\x00{3}[^\\x00]|\\x00C(?<state>[0-9A-Z]{5})\\x00M(?<error>[^\\x00]*)\\x00|(?<ready>Z\\x00{3}\\x05I)");

    /** A DataRow with one boolean, and all up to ReadyForQuery. */
    private static final Pattern ROW =
            Pattern.compile("(?s)D\\x00{3}\\x0b\\x00\\x01\\x00{3}\\x01([tf]).*Z\\x00{3}\\x05I");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        CheckOptions options = probe.check().options();
        String startup = Dialogue.bigEndian(VERSION, 4) + "user\0"
                + options.user().orElse("weir") + "\0database\0postgres\0application_name\0weir\0\0";
        Dialogue dialogue = connection.dialogue(probe).send(message("", startup));
        MatchResult answer = dialogue.expect(LOGIN);
        boolean isLoggedIn = answer.group("ready") != null;
        String state = Objects.requireNonNullElse(answer.group("state"), "");
        if (!isLoggedIn && (options.role().isPresent() || !state.isEmpty() && !state.startsWith(NOT_AUTHORIZED))) {
            throw new UnexpectedException("PostgreSQL: "
                    + (state.isEmpty()
                            ? "it asks for a password, so its role is not known"
                            : Dialogue.printable(answer.group("error"))));
        }
        CheckResult result = connection.passed("PostgreSQL takes connections");
        if (options.role().isPresent()) {
            String inRecovery = dialogue.send(message("Q", "select pg_is_in_recovery()\0"))
                    .expect(ROW)
                    .group(1);
            result = connection.hasRole(inRecovery.equals("f"), options.role().get());
        }
        if (isLoggedIn) {
            dialogue.send(message("X", ""));
        }
        return result;
    }

    private static String message(String type, String body) {
        return type + Dialogue.bigEndian(body.length() + 4, 4) + body;
    }
}
