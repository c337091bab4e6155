package io.weir.lab;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.testing.Run;
import java.nio.file.Path;
import java.time.Duration;

/** Sends bulk data both ways at the same time over one TCP connection by socat, and compares every byte. */
final class Echo {

    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    private final Path sent;
    private final int megabytes;

    private Echo(Path sent, int megabytes) {
        this.sent = sent;
        this.megabytes = megabytes;
    }

    /** Starts the echo server on {@link Site#ECHO_PORT}, for IPv4 and IPv6. */
    static Echo serve(Host host, int megabytes) {
        host.start("socat", "TCP6-LISTEN:" + Site.ECHO_PORT + ",ipv6only=0,fork,reuseaddr", "EXEC:cat");
        Path sent = host.lab().file("echo-" + megabytes);
        Run.command("dd", "if=/dev/urandom", "of=" + sent, "bs=1M", "count=" + megabytes);
        Await.until(
                "socat listens",
                () -> host.run("ss -Hltn sport = :" + Site.ECHO_PORT).contains("LISTEN"));
        return new Echo(sent, megabytes);
    }

    /** Sends the test data to the echo server at this address, and checks that the same bytes come back. */
    void returnsTo(Host client, String address) {
        String to = address.contains(":") ? "[" + address + "]" : address;
        Program.End end = client.start(
                        "bash",
                        "-c",
                        "set -o pipefail; socat -t 20 - TCP:" + to + ":" + Site.ECHO_PORT + " <" + sent + " | cmp - "
                                + sent)
                .end(TIMEOUT);
        assertThat(end).isEqualTo(new Program.End(0, java.util.List.of(), java.util.List.of()));
    }

    int megabytes() {
        return megabytes;
    }
}
