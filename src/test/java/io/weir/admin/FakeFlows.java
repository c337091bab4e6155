// SPDX-License-Identifier: Apache-2.0
package io.weir.admin;

import io.weir.model.Endpoint;
import io.weir.model.Flow;
import io.weir.model.IpAddress;
import io.weir.model.Protocol;
import io.weir.stats.IndexLookup;
import io.weir.stats.WalkedFlows;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Predicate;

/** A fake flow table. Client addresses count up from 198.51.100.1, and flows alternate between two targets. */
public final class FakeFlows implements WalkedFlows {
    public final List<TrackedFlow> table = new CopyOnWriteArrayList<>();

    /** Runs for each ended connection, so that a test can let its client reconnect. */
    public volatile Consumer<Flow> afterEnd = _ -> {};

    public void add(int clientCount) {
        for (int i = 1; i <= clientCount; i++) {
            Flow flow = new Flow(
                    new Flow.Peer(IpAddress.parse("198.51." + (100 + i / 256) + "." + i % 256), 40_000),
                    new Flow.Peer(IpAddress.parse("192.0.2.80"), 80),
                    new Flow.Peer(IpAddress.parse("10.0.0." + (1 + i % 2)), 8080),
                    Protocol.TCP,
                    Flow.State.ESTABLISHED,
                    Duration.ofSeconds(1),
                    Duration.ofSeconds(2),
                    Optional.of(new Flow.Totals(1, 100, 2, 200)),
                    i == 3 || i == 5 ? Optional.of(new Flow.Splice(7, 8)) : Optional.empty(),
                    i == 3 ? Optional.of("*.example.com") : Optional.empty());
            table.add(new TrackedFlow(flow, 1, 1 + i % 2, false, Optional.empty()));
        }
    }

    @Override
    public void walk(Predicate<TrackedFlow> visitor) {
        table.stream().allMatch(visitor);
    }

    @Override
    public void end(List<Flow> flows) {
        table.removeIf(tracked -> flows.contains(tracked.flow()));
        flows.forEach(afterEnd);
    }

    /** Returns a lookup in which every proxy is named "web", and target number N is 10.0.0.N:8080. */
    static IndexLookup indexLookup() {
        return new IndexLookup() {
            @Override
            public Optional<String> proxy(int number) {
                return Optional.of("web");
            }

            @Override
            public Optional<Endpoint> target(int index) {
                return Optional.of(Endpoint.parse("10.0.0." + index + ":8080"));
            }
        };
    }
}
