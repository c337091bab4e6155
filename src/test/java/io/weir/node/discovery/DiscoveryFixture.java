// SPDX-License-Identifier: Apache-2.0
package io.weir.node.discovery;

import io.weir.engine.facts.Listing;
import io.weir.model.IpAddress;
import io.weir.probe.NameResolver;
import io.weir.probe.NameResolver.ServiceAnswer;
import io.weir.probe.NameResolver.ServiceAnswer.Service;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.io.TempDir;

/** A directory for target files, a simulated DNS and a manual clock. */
abstract class DiscoveryFixture {

    @TempDir
    Path directory;

    final FakeDns dns = new FakeDns();
    final AtomicLong clockMs = new AtomicLong();

    static final class FakeDns implements NameResolver {
        final Map<String, String> hosts = new ConcurrentHashMap<>();
        volatile ServiceAnswer answer = new ServiceAnswer.Failed("down");

        @Override
        public CompletableFuture<Answer> resolve(String host) {
            Result v4 = Optional.ofNullable(hosts.get(host))
                    .map(address -> NameResolver.of(List.of(IpAddress.parse(address)), ""))
                    .orElse(Result.failed("down"));
            return CompletableFuture.completedFuture(new Answer(v4, Result.notFound("none")));
        }

        @Override
        public CompletableFuture<ServiceAnswer> services(String name) {
            return CompletableFuture.completedFuture(answer);
        }

        /** Sets the SRV answer. Each comma-separated record is {@code PRIORITY WEIGHT PORT HOST [ADDRESS...]}. */
        void setSrvRecords(String records) {
            answer = new ServiceAnswer.Found(Stream.of(records.split(", "))
                    .map(record -> List.of(record.split(" ")))
                    .map(fields -> new Service(
                            fields.get(3),
                            Integer.parseInt(fields.get(2)),
                            Integer.parseInt(fields.get(0)),
                            Integer.parseInt(fields.get(1)),
                            fields.stream().skip(4).map(IpAddress::parse).toList()))
                    .toList());
        }
    }

    static String text(Listing listing) {
        return listing.members().stream()
                .map(member -> member.endpoint() + "=" + member.weight() + "/" + member.tier())
                .collect(Collectors.joining(" "));
    }

    void replaceTargetFile(String text) throws IOException {
        Path next = Files.writeString(directory.resolve("next"), text);
        Files.move(next, directory.resolve("web"), StandardCopyOption.ATOMIC_MOVE);
    }
}
