// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.model.CheckOptions;
import io.weir.probe.Dialogue.UnexpectedException;
import java.io.IOException;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** {@code :type :mysql}, for MySQL and MariaDB. It always goes through the login, because a server blocks a host whose connections break off before that (max_connect_errors). Without a {@code :user}, a server that denies access works. */
record MysqlCheck() implements Check {
    private static final char OK = 0;
    private static final char GREETING = 10;
    private static final char OTHER_METHOD = 0xfe;
    private static final char ERROR = 0xff;
    private static final String QUIT = "\1";
    private static final String QUERY = "\3";

    /** HandshakeResponse41 up to the user: the capabilities for version 4.1 and plugins, the largest packet, and UTF-8. */
    private static final String LOGIN =
            Dialogue.littleEndian(0x88201, 4) + Dialogue.littleEndian(1 << 24, 4) + (char) 33 + "\0".repeat(23);

    /** Access is denied, also for lack of a password or of TLS. */
    private static final List<String> DENIED = Stream.of(1045, 1698, 3159)
            .map(code -> ERROR + Dialogue.littleEndian(code, 2))
            .toList();

    private static final Pattern HEADER = Pattern.compile("(?s)^(.)(.)\\x00.");

    /** A row with one digit, and the packet that ends the result. */
    private static final Pattern ROW = Pattern.compile("(?s)\\x02\\x00\\x00.\\x01([0-9])\\x05\\x00\\x00.\\xfe.{4}");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        CheckOptions options = probe.check().options();
        Dialogue dialogue = connection.dialogue(probe);
        String answer = receive(dialogue);
        if (answer.charAt(0) != GREETING) {
            throw failure(answer);
        }
        answer = receive(
                dialogue.send(packet(1, LOGIN + options.user().orElse("weir") + "\0\0mysql_native_password\0")));
        if (answer.charAt(0) == OTHER_METHOD) {
            answer = receive(dialogue.send(packet(3, "")));
        }
        if (answer.charAt(0) != OK) {
            if (options.user().isPresent() || DENIED.stream().noneMatch(answer::startsWith)) {
                throw failure(answer);
            }
            return connection.passed("MySQL takes connections");
        }
        CheckResult result = connection.passed("logged in to MySQL");
        if (options.role().isPresent()) {
            String readOnly = dialogue.send(packet(0, QUERY + "select @@read_only + 0"))
                    .expect(ROW)
                    .group(1);
            result = connection.hasRole(readOnly.equals("0"), options.role().get());
        }
        dialogue.send(packet(0, QUIT));
        return result;
    }

    private static String packet(int number, String body) {
        return Dialogue.littleEndian(body.length(), 3) + (char) number + body;
    }

    private static String receive(Dialogue dialogue) throws IOException {
        MatchResult header = dialogue.expect(HEADER);
        int length = header.group(1).charAt(0) | header.group(2).charAt(0) << Byte.SIZE;
        return dialogue.expect(Pattern.compile("(?s)^.{" + Math.max(1, length) + "}"))
                .group();
    }

    private static UnexpectedException failure(String answer) {
        return new UnexpectedException(
                answer.charAt(0) == ERROR
                        ? "MySQL: " + Dialogue.printable(answer.replaceFirst("(?s)^.{0,3}(#.{5})?", ""))
                        : "the answer is not MySQL's, or asks for a password");
    }
}
