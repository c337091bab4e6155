package io.weir.probe;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.SocketTimeoutException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.ExtendedResolver;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.ResolverConfig;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;
import org.xbill.DNS.lookup.LookupSession;
import org.xbill.DNS.lookup.NoSuchDomainException;
import org.xbill.DNS.lookup.NoSuchRRSetException;
import org.xbill.DNS.lookup.ServerFailedException;

/**
 * Resolves names using the hosts file, then the servers and search list of {@code resolv.conf}. It replaces the JDK's
 * resolver, which caches answers and has no timeout. This resolver queries the servers every time, for A and AAAA
 * records in parallel, with a timeout. A change of {@code resolv.conf} applies to the next lookup.
 */
public final class DnsResolver implements NameResolver {

    private static final Path HOSTS = Path.of("/etc/hosts");
    private static final Path RESOLV_CONF = Path.of("/etc/resolv.conf");
    private static final Duration SERVER_TIMEOUT = Duration.ofSeconds(2);
    private static final int TRIES = 2;
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(5);

    private final HostsFile hosts;
    private Optional<FileTime> configured = Optional.empty();
    private Optional<LookupSession> session = Optional.empty();

    public DnsResolver() {
        this(HOSTS);
    }

    DnsResolver(Path hosts) {
        this.hosts = new HostsFile(hosts);
    }

    @Override
    public Object localVersion() {
        return hosts.version();
    }

    @Override
    public CompletableFuture<Answer> resolve(String host) {
        Name name;
        try {
            name = Name.fromString(host);
        } catch (TextParseException invalid) {
            Result nothing = new Result.Nothing("'" + host + "' is not a valid host name");
            return CompletableFuture.completedFuture(new Answer(nothing, nothing));
        }
        Optional<Answer> fixed = fromHostsFile(host);
        if (fixed.isPresent()) {
            return CompletableFuture.completedFuture(fixed.get());
        }
        LookupSession asked = session();
        return ask(asked, name, Type.A).thenCombine(ask(asked, name, Type.AAAA), Answer::new);
    }

    /**
     * Looks a name up in the hosts file. As in the C library, any match prevents all DNS queries: if the file has only
     * an IPv4 address for the name, DNS is not asked for an IPv6 address.
     */
    private Optional<Answer> fromHostsFile(String host) {
        List<IpAddress> addresses = hosts.addresses(host);
        return addresses.isEmpty()
                ? Optional.empty()
                : Optional.of(new Answer(fixed(addresses, Family.V4), fixed(addresses, Family.V6), true));
    }

    private static Result fixed(List<IpAddress> addresses, Family family) {
        return NameResolver.of(
                addresses.stream().filter(address -> address.family() == family).toList(),
                "the hosts file has no such address");
    }

    private synchronized LookupSession session() {
        Optional<FileTime> modified = modified();
        if (session.isEmpty() || !modified.equals(configured)) {
            ResolverConfig.refresh();
            configured = modified;
            session = Optional.of(session(ResolverConfig.getCurrentConfig()));
        }
        return session.get();
    }

    private static Optional<FileTime> modified() {
        try {
            return Optional.of(Files.getLastModifiedTime(RESOLV_CONF));
        } catch (IOException absent) {
            return Optional.empty();
        }
    }

    private static LookupSession session(ResolverConfig config) {
        ExtendedResolver servers = new ExtendedResolver(
                config.servers().stream().map(DnsResolver::server).toArray(Resolver[]::new));
        servers.setRetries(TRIES);
        servers.setTimeout(LOOKUP_TIMEOUT);
        return LookupSession.builder()
                .resolver(servers)
                .searchPath(config.searchPath())
                .ndots(config.ndots())
                .executor(task -> Thread.ofVirtual().start(task))
                .build();
    }

    /** Creates the resolver for one DNS server. The resolver repeats a query over TCP if the answer is truncated. */
    private static Resolver server(InetSocketAddress address) {
        SimpleResolver server = new SimpleResolver(address);
        server.setTimeout(SERVER_TIMEOUT);
        return server;
    }

    private static CompletableFuture<Result> ask(LookupSession session, Name name, int type) {
        return session.lookupAsync(name, type)
                .toCompletableFuture()
                .orTimeout(LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .handle((result, failure) ->
                        failure == null ? found(result.getRecords(), type) : result(failure, type));
    }

    private static Result found(List<Record> records, int type) {
        return NameResolver.of(records.stream().flatMap(DnsResolver::address).toList(), none(type));
    }

    private static Stream<IpAddress> address(Record record) {
        return switch (record) {
            case ARecord v4 -> Stream.of(IpAddress.of(v4.getAddress()));
            case AAAARecord v6 -> Stream.of(IpAddress.of(v6.getAddress()));
            default -> Stream.of();
        };
    }

    private static Result result(Throwable failure, int type) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return switch (cause) {
            case NoSuchDomainException _ -> new Result.Nothing("no such name");
            case NoSuchRRSetException _ -> new Result.Nothing(none(type));
            case ServerFailedException _ -> new Result.Failed("the DNS server failed (SERVFAIL)");
            case TimeoutException _, SocketTimeoutException _ -> new Result.Failed("no DNS server answered in time");
            case PortUnreachableException _ -> new Result.Failed("no DNS server listens");
            default -> new Result.Failed("the DNS query failed: " + cause);
        };
    }

    private static String none(int type) {
        return type == Type.A ? "the name has no IPv4 address" : "the name has no IPv6 address";
    }
}
