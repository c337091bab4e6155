// SPDX-License-Identifier: Apache-2.0
package io.weir.node.bgp;

import io.weir.model.Bgp;
import io.weir.model.BgpStatus;
import io.weir.model.BgpStatus.Session;
import io.weir.model.Cidr;
import java.io.BufferedReader;
import java.io.EOFException;
import java.io.IOException;
import java.net.StandardProtocolFamily;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SocketChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A client for the control socket of BIRD 2 or 3. A response ends with a line such as "0000 text", where 0000 is a
 * reply code. The lines before it start with a code and a hyphen ("1002-text"), or with a space.
 */
public final class Bird {

    private static final int TIMEOUT_SECONDS = 2;
    private static final Pattern LAST_LINE = Pattern.compile("\\d{4}( .*)?");

    private static final Pattern REPLY_CODE = Pattern.compile("^(\\d{4}-| )");

    /** Matches the start of an unindented line. In BIRD's output, such a line begins the next protocol's entry. */
    private static final Pattern PROTOCOL = Pattern.compile("(?m)^(?=\\S)");

    private static final Pattern ROUTE = Pattern.compile("(?m)^[0-9a-f.:]+/\\d+(?= )");

    private static final Pattern BFD_PROTOCOL = Pattern.compile("(?m)^(\\S+) +BFD +\\S+ +up ");

    /** A row of {@code show bfd sessions}: address, interface and state. */
    private static final Pattern BFD_SESSION = Pattern.compile("(?m)^([0-9a-f.:]+) +(\\S+) +(\\S+) ");

    private Bird() {}

    public static BgpStatus status(Bgp settings, List<BgpStatus.Vip> vips, List<BgpStatus.Source> sources) {
        try {
            List<Cidr> prefixes = sources.stream().map(BgpStatus.Source::prefix).toList();
            return new BgpStatus(vips, sessions(settings.controlSocket(), prefixes), Optional.empty())
                    .withSources(sources);
        } catch (IOException e) {
            return new BgpStatus(vips, List.of(), Optional.ofNullable(e.getMessage())).withSources(sources);
        }
    }

    /** @throws IOException if BIRD cannot be queried; the message includes advice */
    static List<Session> sessions(Path socket, List<Cidr> sources) throws IOException {
        return query(socket, bird -> {
            List<Session> sessions = new ArrayList<>();
            for (Session session : parse(bird.execute("show protocols all"))) {
                String command = "show route exported '" + session.name() + "' where dest = RTD_BLACKHOLE";
                List<String> exported = session.established() ? ownRoutes(bird.execute(command), sources) : List.of();
                sessions.add(
                        new Session(session.name(), session.neighbor(), session.state(), exported, session.error()));
            }
            return sessions;
        });
    }

    /** Returns each neighbour's BFD state, such as "up". Look it up by {@code ADDRESS} or {@code ADDRESS%INTERFACE}. */
    public static Map<String, String> bfdStates(Path socket) throws IOException {
        // A BGP session stays up even if the router has never answered BFD, so BFD needs its own query.
        return query(socket, bird -> {
            Map<String, String> states = new HashMap<>();
            Matcher protocol = BFD_PROTOCOL.matcher(bird.execute("show protocols"));
            while (protocol.find()) {
                Matcher row = BFD_SESSION.matcher(bird.execute("show bfd sessions '" + protocol.group(1) + "'"));
                while (row.find()) {
                    String state = row.group(3).toLowerCase(Locale.ROOT);
                    states.put(row.group(1), state);
                    states.put(row.group(1) + "%" + row.group(2), state);
                }
            }
            return states;
        });
    }

    private interface Connection {
        String execute(String command) throws IOException;
    }

    private interface Query<T> {
        T runOn(Connection bird) throws IOException;
    }

    private static <T> T query(Path socket, Query<T> query) throws IOException {
        CompletableFuture<Void> timeout =
                new CompletableFuture<Void>().completeOnTimeout(null, TIMEOUT_SECONDS, TimeUnit.SECONDS);
        try (SocketChannel channel = SocketChannel.open(StandardProtocolFamily.UNIX)) {
            timeout.thenRun(() -> abort(channel));
            channel.connect(UnixDomainSocketAddress.of(socket));
            BufferedReader lines = new BufferedReader(Channels.newReader(channel, StandardCharsets.UTF_8));
            readResponse(lines);
            return query.runOn(command -> {
                channel.write(StandardCharsets.UTF_8.encode(command + "\n"));
                return readResponse(lines);
            });
        } catch (IOException e) {
            throw new IOException(errorMessage(socket, e), e);
        } finally {
            timeout.cancel(false);
        }
    }

    private static void abort(SocketChannel channel) {
        try {
            channel.close();
        } catch (IOException ignored) {
            // Ignore the error: the thread that runs the query reports the timeout.
        }
    }

    private static String errorMessage(Path socket, IOException e) {
        if (Files.exists(socket) && !Files.isWritable(socket)) {
            return "this user may not query BIRD at " + socket
                    + ", so its sessions are not known: usermod -aG bird weir, then systemctl restart weir";
        }
        String cause = e instanceof ClosedChannelException ? "silent for " + TIMEOUT_SECONDS + " s" : e.getMessage();
        return "BIRD does not answer at " + socket + " (" + cause
                + "), and without it no VIP is announced: systemctl restart bird";
    }

    private static String readResponse(BufferedReader lines) throws IOException {
        StringBuilder text = new StringBuilder();
        for (String line = lines.readLine(); line != null; line = lines.readLine()) {
            if (LAST_LINE.matcher(line).matches()) {
                if (line.charAt(0) >= '8') {
                    throw new IOException(line);
                }
                return text.toString();
            }
            text.append(REPLY_CODE.matcher(line).replaceFirst("")).append('\n');
        }
        throw new EOFException("connection closed");
    }

    /** Extracts Weir's routes from BIRD's output: host routes and the NAT source prefixes, but not aggregates. */
    static List<String> ownRoutes(String routes, List<Cidr> sources) {
        return ROUTE.matcher(routes)
                .results()
                .map(route -> Cidr.parse(route.group()))
                .filter(prefix -> prefix.equals(Cidr.of(prefix.address())) || sources.contains(prefix))
                .map(Session::text)
                .toList();
    }

    /** Extracts the BGP sessions, without their routes, from the output of {@code show protocols all}. */
    static List<Session> parse(String protocols) {
        List<Session> sessions = new ArrayList<>();
        for (String protocol : PROTOCOL.split(protocols)) {
            field(protocol, "BGP state").ifPresent(state -> {
                String name = protocol.split("\\s", 2)[0];
                String neighbor = field(protocol, "Neighbor (?:address|range)").orElse("");
                String error = field(protocol, "Last error").orElse("");
                sessions.add(new Session(name, neighbor, state.toLowerCase(Locale.ROOT), List.of(), error));
            });
        }
        return sessions;
    }

    private static Optional<String> field(String protocol, String name) {
        Matcher line = Pattern.compile("(?m)^ +" + name + ": *(.*\\S)").matcher(protocol);
        return line.find() ? Optional.of(line.group(1)) : Optional.empty();
    }
}
