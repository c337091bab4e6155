// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.Dialogue.UnexpectedException;
import java.io.IOException;
import java.util.Optional;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** {@code :type :redis}: PING, or ROLE. A server that asks for a password works, but does not tell its role. */
record RedisCheck() implements Check {
    /** The first word of a line, or of the first element of an array. */
    private static final Pattern ANSWER =
            Pattern.compile("^(?:\\*[0-9]+\\r\\n\\$[0-9]+\\r\\n)?([-+a-z]\\S*)[^\\r\\n]*\\r\\n");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        Optional<CheckOptions.Role> wanted = probe.check().options().role();
        Dialogue dialogue = connection.dialogue(probe).send(wanted.isPresent() ? "ROLE\r\n" : "PING\r\n");
        MatchResult answer = dialogue.expect(ANSWER);
        String word = answer.group(1);
        if (wanted.isPresent() && (word.equals("master") || word.equals("slave"))) {
            return connection.hasRole(word.equals("master"), wanted.get());
        }
        if (wanted.isPresent() || !(word.equals("+PONG") || word.equals("-NOAUTH"))) {
            throw new UnexpectedException("Redis: " + Dialogue.printable(answer.group()));
        }
        return connection.passed("Redis " + word.substring(1));
    }
}
