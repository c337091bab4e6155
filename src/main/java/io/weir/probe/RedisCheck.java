// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.SendExpect.UnexpectedException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * The check {@code :type :redis}. It sends PING, and also ROLE if the configuration requires a role. Without a required
 * role, a server that asks for a password counts as healthy.
 */
record RedisCheck() implements Check {
    /** Captures the first word of a Redis reply. Possessive quantifiers avoid quadratic backtracking. */
    private static final Pattern REPLY =
            Pattern.compile("^(?:\\*[0-9]+\\r\\n\\$[0-9]+\\r\\n)?([-+a-z]\\S*+)[^\\r\\n]*+\\r\\n");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        Optional<CheckOptions.Role> requiredRole = probe.check().options().role();
        // Always send PING: it fails while Redis is loading its data or is a stale replica, whereas ROLE would succeed.
        SendExpect session = connection.sendExpect().send("PING\r\n");
        String word = require(session, "+PONG", "-NOAUTH", "-NOPERM");
        if (requiredRole.isEmpty()) {
            return connection.passed("Redis " + word.substring(1));
        }
        String role = require(session.send("ROLE\r\n"), "master", "slave");
        return connection.roleResult(role.equals("master"), requiredRole.get());
    }

    private static String require(SendExpect session, String... allowed) throws IOException {
        MatchResult reply = session.expect(REPLY);
        if (!List.of(allowed).contains(reply.group(1))) {
            throw new UnexpectedException("Redis: " + SendExpect.printable(reply.group()));
        }
        return reply.group(1);
    }
}
