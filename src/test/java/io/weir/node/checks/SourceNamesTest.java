package io.weir.node.checks;

import static org.assertj.core.api.Assertions.assertThat;

import io.weir.config.ConfigFile;
import io.weir.engine.facts.Event;
import io.weir.engine.image.CountedFlows;
import io.weir.engine.image.TargetCounters;
import io.weir.engine.loop.Engine;
import io.weir.engine.loop.Outbox;
import io.weir.lab.Await;
import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.IpAddress;
import io.weir.node.discovery.NoSources;
import io.weir.node.operations.EngineOperations;
import io.weir.probe.DsrCheckRouter;
import io.weir.probe.NameResolver.Answer;
import io.weir.probe.NameResolver.Result;
import io.weir.testing.MemoryDataplane;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A source route can match clients by host name. Tests that Weir caches the addresses of such names on disk. */
class SourceNamesTest {

    private static final Desired DESIRED = ConfigFile.parse("""
            {:proxies [{:name "web" :listen {:interfaces ["eth0"] :port 80} :default-target {:host "web.test" :port 80}
                        :source-routes [{:source "office.test" :target {:ip "10.0.0.2" :port 80}}]}]}""", "weir.edn");

    @TempDir
    private Path directory;

    @Test
    void a_source_route_uses_cached_addresses_if_dns_is_down_at_startup() throws IOException {
        Path cache = Files.writeString(directory.resolve("dns"), "web.test 10.0.0.7\n");
        List<Cidr> office = List.of(Cidr.parse("198.51.100.4/32"));

        assertThat(resolvedPrefixes(cache, Map.of("office.test", List.of("198.51.100.4"))))
                .isEqualTo(office);
        assertThat(cache).hasContent("office.test 198.51.100.4\nweb.test 10.0.0.7\n");

        assertThat(resolvedPrefixes(cache, Map.of("web.test", List.of("10.0.0.8"))))
                .isEqualTo(office);
        assertThat(cache)
                .hasContent("office.test 198.51.100.4\nweb.test 10.0.0.8\nweb.test.removed.invalid 10.0.0.7\n");
    }

    private static CompletableFuture<Answer> answer(List<String> addresses) {
        Result failed = Result.failed("no DNS server answered in time");
        Result found = new Result(addresses.stream().map(IpAddress::parse).toList(), List.of(), "", false);
        return CompletableFuture.completedFuture(new Answer(addresses.isEmpty() ? failed : found, failed));
    }

    /** Starts a node with these DNS records, and returns the prefixes of its first route. */
    private static List<Cidr> resolvedPrefixes(Path cache, Map<String, List<String>> records) {
        try (Engine engine = new Engine(new MemoryDataplane(), (CountedFlows) _ -> 0, TargetCounters.NONE, Outbox.NONE)
                        .start();
                TargetProbes probes = new TargetProbes(
                        engine,
                        host -> answer(records.getOrDefault(host, List.of())),
                        Optional.of(cache),
                        NoSources.of(engine),
                        DsrCheckRouter.NONE)) {
            engine.report(new Event.LinksChanged(Map.of("eth0", new Event.Link(2))));
            new EngineOperations(engine, probes.start(DESIRED, Set.of()), () -> {}).apply(DESIRED);
            Await.until("the cache has both names", () -> cache.toFile().length() > 20);
            return engine.snapshot().proxies().getFirst().routes().getFirst().prefixes();
        }
    }
}
