// SPDX-License-Identifier: Apache-2.0
package io.weir.probe;

import io.weir.probe.SendExpect.UnexpectedException;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.ThreadLocalRandom;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The check {@code :type :dns} (RFC 1035, section 4.1). Without a {@code :query}, it asks for the root name servers and
 * accepts any reply, even REFUSED.
 */
record DnsCheck() implements Check {
    /** A DNS query header without its leading id. It requests recursion and announces one question. */
    private static final String RECURSIVE_QUERY = "\1\0\0\1\0\0\0\0\0\0";

    private static final int TYPE_A = 1;
    private static final int TYPE_NS = 2;
    private static final int CLASS_IN = 1;
    private static final List<String> CODES =
            List.of("NOERROR", "FORMERR", "SERVFAIL", "NXDOMAIN", "NOTIMP", "REFUSED");

    @Override
    public CheckResult run(Probe probe, CheckConnection connection) throws IOException {
        Optional<String> name = probe.check().options().query();
        String id = SendExpect.bigEndian(ThreadLocalRandom.current().nextInt(), 2);
        String labels = name.stream()
                .flatMap(text -> Stream.of(text.split("\\.")))
                .map(label -> (char) label.length() + label)
                .collect(Collectors.joining());
        int type = name.isPresent() ? TYPE_A : TYPE_NS;
        String question = labels + '\0' + SendExpect.bigEndian(type, 2) + SendExpect.bigEndian(CLASS_IN, 2);
        SendExpect session = connection.openUdp().send(id + RECURSIVE_QUERY + question);
        Pattern response = Pattern.compile("(?s)^" + Pattern.quote(id) + "[\\x80-\\xff](.)");
        int code = session.expect(response).group(1).charAt(0) & 0xf;
        String message = "DNS " + (code < CODES.size() ? CODES.get(code) : "error " + code);
        if (code != 0 && name.isPresent()) {
            throw new UnexpectedException(message + " for " + name.get());
        }
        return connection.passed(message);
    }
}
