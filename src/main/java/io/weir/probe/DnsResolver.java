package io.weir.probe;

import io.weir.model.IpAddress;
import io.weir.model.IpAddress.Family;
import java.net.InetSocketAddress;
import java.net.PortUnreachableException;
import java.net.SocketTimeoutException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.xbill.DNS.AAAARecord;
import org.xbill.DNS.ARecord;
import org.xbill.DNS.ExtendedResolver;
import org.xbill.DNS.Flags;
import org.xbill.DNS.Message;
import org.xbill.DNS.Name;
import org.xbill.DNS.Record;
import org.xbill.DNS.Resolver;
import org.xbill.DNS.ResolverConfig;
import org.xbill.DNS.SRVRecord;
import org.xbill.DNS.Section;
import org.xbill.DNS.SimpleResolver;
import org.xbill.DNS.TextParseException;
import org.xbill.DNS.Type;
import org.xbill.DNS.lookup.LookupSession;
import org.xbill.DNS.lookup.NoSuchDomainException;
import org.xbill.DNS.lookup.NoSuchRRSetException;
import org.xbill.DNS.lookup.ServerFailedException;

/**
 * Resolves names using the hosts file and {@code resolv.conf}, and rereads those files when they change. The JDK's
 * resolver is not used, because it caches answers and has no timeout.
 */
public final class DnsResolver implements NameResolver {

    private static final Path HOSTS = Path.of("/etc/hosts");
    private static final Path RESOLV_CONF = Path.of("/etc/resolv.conf");
    private static final Duration SERVER_TIMEOUT = Duration.ofSeconds(2);
    private static final int TRIES = 2;
    private static final Duration LOOKUP_TIMEOUT = Duration.ofSeconds(5);

    /** The largest DNS message over UDP without EDNS (RFC 1035, section 2.3.4). */
    private static final int PLAIN_UDP_BYTES = 512;

    private final HostsFile hosts;
    private Optional<HostsFile.Version> configVersion = Optional.empty();
    private Optional<LookupSession> session = Optional.empty();

    public DnsResolver() {
        this(HOSTS);
    }

    DnsResolver(Path hosts) {
        this.hosts = new HostsFile(hosts);
    }

    @Override
    public Object hostsFileVersion() {
        return hosts.version();
    }

    @Override
    public CompletableFuture<Answer> resolve(String host) {
        Name name;
        try {
            name = Name.fromString(host);
        } catch (TextParseException invalid) {
            Result notFound = Result.notFound("'" + host + "' is not a valid host name");
            return CompletableFuture.completedFuture(new Answer(notFound, notFound));
        }
        // If the hosts file lists the name, skip DNS for both IPv4 and IPv6, as the C library does.
        List<IpAddress> listed = hosts.addresses(host);
        if (!listed.isEmpty()) {
            String error = "the hosts file has no such address";
            Result v4 = NameResolver.of(NamedAddresses.ofFamily(Family.V4, listed), error);
            Result v6 = NameResolver.of(NamedAddresses.ofFamily(Family.V6, listed), error);
            return CompletableFuture.completedFuture(new Answer(v4, v6, true));
        }
        LookupSession current = session();
        return query(current, name, Type.A).thenCombine(query(current, name, Type.AAAA), Answer::new);
    }

    private synchronized LookupSession session() {
        Optional<HostsFile.Version> version = HostsFile.versionOf(RESOLV_CONF);
        if (session.isEmpty() || !version.equals(configVersion)) {
            ResolverConfig.refresh();
            configVersion = version;
            ResolverConfig config = ResolverConfig.getCurrentConfig();
            session = Optional.of(session(config, new ExtendedResolver(servers(config))));
        }
        return session.get();
    }

    private static Resolver[] servers(ResolverConfig config) {
        return config.servers().stream().map(DnsResolver::server).toArray(Resolver[]::new);
    }

    private static LookupSession session(ResolverConfig config, ExtendedResolver servers) {
        servers.setRetries(TRIES);
        servers.setTimeout(LOOKUP_TIMEOUT);
        return LookupSession.builder()
                .resolver(servers)
                .searchPath(config.searchPath())
                .ndots(config.ndots())
                .executor(Thread::startVirtualThread)
                .build();
    }

    /** Creates a resolver for one DNS server. The resolver retries over TCP if an answer is truncated. */
    private static Resolver server(InetSocketAddress address) {
        SimpleResolver server = new SimpleResolver(address);
        server.setTimeout(SERVER_TIMEOUT);
        return server;
    }

    /**
     * Looks up SRV records. If the UDP answer is large, repeats the query over TCP. This works around Consul, which by
     * default truncates large UDP answers without setting the TC (truncated) flag.
     */
    @Override
    public CompletableFuture<ServiceAnswer> services(String name) {
        session(); // reloads resolv.conf if the file has changed
        return services(name, ResolverConfig.getCurrentConfig(), false);
    }

    private static CompletableFuture<ServiceAnswer> services(String name, ResolverConfig config, boolean useTcp) {
        // Capture the full DNS response, because LookupSession discards its flags and additional section.
        AtomicReference<Message> last = new AtomicReference<>(new Message());
        ExtendedResolver servers = new ExtendedResolver(servers(config)) {
            @Override
            public CompletionStage<Message> sendAsync(Message query, Executor executor) {
                return super.sendAsync(query, executor).thenApply(response -> last.updateAndGet(_ -> response));
            }
        };
        servers.setTCP(useTcp);
        LookupSession session = session(config, servers);
        return CompletableFuture.completedFuture(name)
                .thenCompose(text -> session.lookupAsync(Name.fromConstantString(text), Type.SRV))
                .orTimeout(LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .handle((result, failure) -> failure == null
                        ? services(result.getRecords(), Objects.requireNonNull(last.get()))
                        : new ServiceAnswer.Failed(classify(failure, Type.SRV).error()))
                .thenCompose(answer -> useTcp
                                || Objects.requireNonNull(last.get()).numBytes() <= PLAIN_UDP_BYTES
                        ? CompletableFuture.completedFuture(answer)
                        : services(name, config, true)
                                .thenApply(overTcp -> overTcp instanceof ServiceAnswer.Found ? overTcp : answer));
    }

    private static ServiceAnswer services(List<Record> records, Message response) {
        if (response.getHeader().getFlag(Flags.TC)) {
            return new ServiceAnswer.Failed("the answer is truncated even over TCP");
        }
        Map<Name, List<Record>> additional =
                response.getSection(Section.ADDITIONAL).stream().collect(Collectors.groupingBy(Record::getName));
        List<ServiceAnswer.Service> services = new ArrayList<>();
        boolean isAbsent = false;
        for (Record record : records) {
            if (record instanceof SRVRecord srv && srv.getTarget().equals(Name.root)) {
                isAbsent = true;
            } else if (record instanceof SRVRecord srv && srv.getPort() != 0) {
                Result host = toResult(additional.getOrDefault(srv.getTarget(), List.of()), Type.A);
                String name = srv.getTarget().canonicalize().toString();
                services.add(new ServiceAnswer.Service(
                        name, srv.getPort(), srv.getPriority(), srv.getWeight(), host.addresses()));
            }
        }
        return services.isEmpty() && !isAbsent
                ? new ServiceAnswer.Failed(noRecordText(Type.SRV))
                : new ServiceAnswer.Found(services);
    }

    private static CompletableFuture<Result> query(LookupSession session, Name name, int type) {
        return session.lookupAsync(name, type)
                .toCompletableFuture()
                .orTimeout(LOOKUP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                .handle((result, failure) ->
                        failure == null ? toResult(result.getRecords(), type) : classify(failure, type));
    }

    private static Result toResult(List<Record> records, int type) {
        return NameResolver.of(records.stream().flatMap(DnsResolver::address).toList(), noRecordText(type));
    }

    private static Stream<IpAddress> address(Record record) {
        return switch (record) {
            case ARecord v4 -> Stream.of(IpAddress.of(v4.getAddress()));
            case AAAARecord v6 -> Stream.of(IpAddress.of(v6.getAddress()));
            default -> Stream.of();
        };
    }

    private static Result classify(Throwable failure, int type) {
        Throwable cause =
                failure instanceof CompletionException && failure.getCause() != null ? failure.getCause() : failure;
        return switch (cause) {
            case NoSuchDomainException _ -> Result.notFound("no such name");
            case NoSuchRRSetException _ -> Result.notFound(noRecordText(type));
            case ServerFailedException _ -> Result.failed("the DNS server failed (SERVFAIL)");
            case TimeoutException _, SocketTimeoutException _ -> Result.failed("no DNS server answered in time");
            case PortUnreachableException _ -> Result.failed("the DNS server's port is unreachable");
            default -> Result.failed("the DNS query failed: " + cause);
        };
    }

    private static String noRecordText(int type) {
        return switch (type) {
            case Type.A -> "the name has no IPv4 address";
            case Type.AAAA -> "the name has no IPv6 address";
            default -> "the name has no SRV record with a port";
        };
    }
}
