// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.SendExpect.UnexpectedException;
import java.io.IOException;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The health check for MySQL and MariaDB. These servers block a host that often disconnects without trying to log in
 * (max_connect_errors). So if no {@code :user} is configured, the check tries a dummy user, and accepts "access denied"
 * as a healthy answer.
 */
record MysqlCheck() implements Check {
    static final String DEFAULT_USER = "weir";

    private static final char OK = 0;
    private static final char GREETING = 10;
    private static final char ERROR = 0xff;
    private static final String QUIT = "\1";
    private static final String QUERY = "\3";

    /** The start of MySQL's HandshakeResponse41 packet: capability flags, maximum packet size and charset (UTF-8). */
    private static final String LOGIN =
            SendExpect.littleEndian(0x88201, 4) + SendExpect.littleEndian(1 << 24, 4) + (char) 33 + "\0".repeat(23);

    /**
     * The packet with which MariaDB asks for an ed25519 signature. The health check sends a dummy signature. Its length
     * must be correct, or MariaDB counts a connection error against this host.
     */
    private static final String ED25519 = (char) 0xfe + "client_ed25519\0";

    private static final int SIGNATURE_BYTES = 64;

    /** Give up on a login after this packet sequence number, so that a server cannot prolong it forever. */
    private static final int LAST_LOGIN_PACKET = 15;

    /**
     * The errors with which a healthy MySQL server may refuse an unknown user. They vary, because the server picks
     * a random authentication method for such a user.
     *
     * <pre>
     * access denied        1045, 1698
     * method unavailable   1251, 1275, 1524
     * password expired     1820, 1862
     * TLS required         3159
     * account locked       3118, 3955, 4150, 4151
     * </pre>
     */
    private static final List<String> DENIED = Stream.of(
                    1045, 1698, 1251, 1275, 1524, 1820, 1862, 3159, 3118, 3955, 4150, 4151)
            .map(code -> ERROR + SendExpect.littleEndian(code, 2))
            .toList();

    private static final Pattern HEADER = Pattern.compile("(?s)^(.)(.)\\x00.");

    /** Matches a result row that contains one digit, followed by the EOF packet. */
    private static final Pattern ROW = Pattern.compile("(?s)\\x02\\x00\\x00.\\x01([0-9])\\x05\\x00\\x00.\\xfe.{4}");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        CheckOptions options = probe.check().options();
        SendExpect session = connection.sendExpect();
        String reply = logIn(session, options.user().orElse(DEFAULT_USER));
        if (reply.charAt(0) != OK) {
            if (options.user().isPresent() || DENIED.stream().noneMatch(reply::startsWith)) {
                throw failure(reply);
            }
            return connection.passed("MySQL accepts connections");
        }
        CheckResult result = connection.passed("logged in to MySQL");
        if (options.role().isPresent()) {
            String columns = receive(session.send(packet(0, QUERY + "select @@read_only + 0")));
            if (columns.charAt(0) == ERROR) {
                throw failure(columns);
            }
            String readOnly = session.expect(ROW).group(1);
            result = connection.roleResult(readOnly.equals("0"), options.role().get());
        }
        session.send(packet(0, QUIT));
        return result;
    }

    static String logIn(SendExpect session, String user) throws IOException {
        String reply = receive(session);
        if (reply.charAt(0) != GREETING) {
            throw failure(reply);
        }
        reply = receive(session.send(packet(1, LOGIN + user + "\0\0mysql_native_password\0")));
        for (int seq = 3; seq <= LAST_LOGIN_PACKET && reply.charAt(0) != OK && reply.charAt(0) != ERROR; seq += 2) {
            String authData = reply.startsWith(ED25519) ? "\0".repeat(SIGNATURE_BYTES) : "";
            reply = receive(session.send(packet(seq, authData)));
        }
        return reply;
    }

    private static String packet(int seq, String body) {
        return SendExpect.littleEndian(body.length(), 3) + (char) seq + body;
    }

    private static String receive(SendExpect session) throws IOException {
        MatchResult header = session.expect(HEADER);
        int length = header.group(1).charAt(0) | header.group(2).charAt(0) << Byte.SIZE;
        return session.read(Math.max(1, length));
    }

    private static UnexpectedException failure(String reply) {
        return new UnexpectedException(
                reply.charAt(0) == ERROR
                        ? "MySQL: " + SendExpect.printable(reply.replaceFirst("(?s)^.{0,3}(#.{5})?", ""))
                        : "the answer is not MySQL's, or asks for a password");
    }
}
