package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.client.QueryString;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TargetName;
import java.util.function.Function;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select connections. A connection must match all of them. */
final class ConnectionOptions {

    @Option(
            names = "--proxy",
            paramLabel = "NAME",
            description = "Only connections of this proxy; needs a running node")
    private @Nullable String proxy;

    @Option(
            names = "--target",
            paramLabel = "TARGET",
            description = "Only connections to this target, as in 10.0.0.1:8080, or 10.0.0.1 for all ports")
    private @Nullable String target;

    @Option(names = "--client", paramLabel = "PREFIX", description = "Only connections from this address or prefix")
    private @Nullable String client;

    @Option(names = "--protocol", paramLabel = "PROTOCOL", description = "Only this protocol: tcp or udp")
    private @Nullable String protocol;

    @Option(names = "--state", paramLabel = "STATE", description = "Only this state: established or closing")
    private @Nullable String state;

    QueryString query() {
        Filter filter = parse();
        return QueryString.of("proxy", proxy)
                .with("target", filter.target)
                .with("client", filter.client)
                .with("protocol", protocol)
                .with("state", state);
    }

    /** Returns a filter for the BPF flow table. Rejects --proxy, because that table does not store proxy names. */
    Predicate<Flow> pinnedFlowFilter() {
        if (proxy != null) {
            throw CommandFailure.unreachable(
                    "--proxy needs a running node: start the node, or filter by --target instead");
        }
        return parse()::matches;
    }

    private record Filter(
            @Nullable Endpoint target,
            @Nullable Cidr client,
            @Nullable Protocol protocol,
            Flow.@Nullable State state) {
        boolean matches(Flow flow) {
            return (target == null || matchesEndpoint(flow.target(), target))
                    && (client == null || client.contains(flow.client().address()))
                    && (protocol == null || protocol == flow.protocol())
                    && (state == null || state == flow.state());
        }
    }

    /** Ignores the IPv6 zone, because the flow table does not store it. */
    private static boolean matchesEndpoint(Flow.Peer peer, Endpoint endpoint) {
        return peer.address().equals(endpoint.address()) && (!endpoint.hasPort() || peer.port() == endpoint.port());
    }

    private Filter parse() {
        return new Filter(
                parseOption("--target", target, TargetName::address),
                parseOption("--client", client, Cidr::parse),
                protocol == null ? null : CliCommand.parseEnum("--protocol", protocol, Protocol.values()),
                state == null ? null : CliCommand.parseEnum("--state", state, Flow.State.values()));
    }

    private static <T> @Nullable T parseOption(String option, @Nullable String text, Function<String, T> parser) {
        return text == null ? null : CommandFailure.parseOption(option, () -> parser.apply(text));
    }
}
