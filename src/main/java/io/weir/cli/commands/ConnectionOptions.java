package io.weir.cli.commands;

import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.render.TextFormat;
import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import io.weir.model.TargetName;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.stream.Collectors;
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

    Map<String, Optional<String>> query() {
        Map<String, Optional<String>> query = new LinkedHashMap<>();
        query.put("proxy", Optional.ofNullable(proxy));
        query.put("target", target().map(Endpoint::toString));
        query.put("client", client().map(Cidr::toString));
        query.put("protocol", protocol().map(TextFormat::word));
        query.put("state", state().map(TextFormat::word));
        return query;
    }

    /** Builds a filter for reading the flow table directly. Rejects --proxy, because the table has no proxy names. */
    Predicate<Flow> pinnedFlowFilter() {
        if (proxy != null) {
            throw new CommandFailure(
                    ExitCode.UNREACHABLE,
                    "--proxy needs a running node: start the node, or filter by --target instead");
        }
        Predicate<Flow> all = matching(target(), (wanted, flow) -> isAt(flow.target(), wanted));
        return all.and(matching(
                        client(),
                        (wanted, flow) -> wanted.contains(flow.client().address())))
                .and(matching(protocol(), (wanted, flow) -> wanted == flow.protocol()))
                .and(matching(state(), (wanted, flow) -> wanted == flow.state()));
    }

    private static <T> Predicate<Flow> matching(Optional<T> option, BiPredicate<T, Flow> matches) {
        return flow -> option.isEmpty() || matches.test(option.get(), flow);
    }

    /** Compares address and port. The IPv6 zone is ignored, because the flow table does not store it. */
    private static boolean isAt(Flow.Peer peer, Endpoint endpoint) {
        return peer.address().equals(endpoint.address()) && (!endpoint.hasPort() || peer.port() == endpoint.port());
    }

    private Optional<Endpoint> target() {
        return parsed("--target", target, TargetName::address);
    }

    private Optional<Cidr> client() {
        return parsed("--client", client, Cidr::parse);
    }

    private Optional<Protocol> protocol() {
        return parsed("--protocol", protocol, text -> constant(Protocol.values(), text));
    }

    private Optional<Flow.State> state() {
        return parsed("--state", state, text -> constant(Flow.State.values(), text));
    }

    private static <T> Optional<T> parsed(String option, @Nullable String text, Function<String, T> parser) {
        return CommandFailure.parsing(option, () -> Optional.ofNullable(text).map(parser));
    }

    private static <E extends Enum<E>> E constant(E[] all, String text) {
        return Arrays.stream(all)
                .filter(one -> TextFormat.word(one).equals(text))
                .findFirst()
                .orElseThrow(() -> new IllegalArgumentException("write "
                        + Arrays.stream(all).map(TextFormat::word).collect(Collectors.joining(" or "))
                        + ", not '" + text + "'"));
    }
}
