package io.weir.lab;

import java.nio.file.Path;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Stream;

/** Runs dnsmasq. It knows only the domain {@code test}, and forwards no queries. */
public final class Dnsmasq {

    private Dnsmasq() {}

    /**
     * Starts dnsmasq on the host's loopback address. {@code records} has one hosts file entry per line, such as {@code
     * 10.0.0.1 web.site.test}.
     */
    static Program serve(Host host, String records) {
        String suffix = Long.toString(ThreadLocalRandom.current().nextLong() >>> 1, 36);
        Path file = host.lab().write("records-" + suffix, records);
        return start(
                host,
                "--addn-hosts=" + file,
                "--cname=alias.site.test,web.site.test",
                "--listen-address=127.0.0.1",
                "--bind-interfaces");
    }

    /** Starts dnsmasq with the given extra options. By default, it has no records and listens on all addresses. */
    public static Program start(Host host, String... options) {
        Stream<String> baseCommand = Stream.of(
                "dnsmasq",
                "--keep-in-foreground",
                "--conf-file=/dev/null",
                "--user=root",
                "--pid-file=",
                "--log-facility=-",
                "--no-resolv",
                "--no-hosts",
                "--local=/test/");
        Program server =
                host.start(Stream.concat(baseCommand, Stream.of(options)).toArray(String[]::new));
        Await.until("dnsmasq listens", () -> host.run("ss -Hlun sport = :53").contains(":53"));
        return server;
    }
}
