package io.weir.stats;

import io.weir.model.Cidr;
import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.Protocol;
import java.util.Optional;

/** Selects the connections that match all given criteria. If {@code target} has no port, any port matches. */
public record ConnectionFilter(
        Optional<String> proxy,
        Optional<Endpoint> target,
        Optional<Cidr> client,
        Optional<Protocol> protocol,
        Optional<Flow.State> state) {

    public static final ConnectionFilter ALL = new ConnectionFilter(
            Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty(), Optional.empty());

    public boolean matches(Connections.Entry entry) {
        Flow flow = entry.flow();
        return (protocol.isEmpty() || protocol.get() == flow.protocol())
                && (state.isEmpty() || state.get() == flow.state())
                && (client.isEmpty() || client.get().contains(flow.client().address()))
                && (proxy.isEmpty() || proxy.equals(entry.proxy()))
                && (target.isEmpty() || (entry.target().isPresent() && hasTarget(entry)));
    }

    private boolean hasTarget(Connections.Entry entry) {
        Endpoint actual = entry.target().orElseThrow();
        Endpoint expected = target.orElseThrow();
        return expected.hasPort()
                ? expected.equals(actual.orPort(entry.flow().target().port()))
                : expected.address().equals(actual.address()) && expected.zone().equals(actual.zone());
    }
}
