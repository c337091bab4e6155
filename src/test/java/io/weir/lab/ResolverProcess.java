package io.weir.lab;

import io.weir.probe.DnsResolver;
import io.weir.probe.NameStatus;
import io.weir.probe.NameWatch;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Optional;
import java.util.concurrent.CountDownLatch;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;

/** A process that looks up names every second with this host's resolver, and prints the results. */
final class ResolverProcess {

    private ResolverProcess() {}

    /** The first argument is the file that stores the last known addresses. The others are the names to resolve. */
    public static void main(String[] arguments) throws InterruptedException {
        Consumer<NameStatus> sink = status -> {
            String name = status.host() + " " + status.addresses();
            System.out.println(status.lastError()
                    .map(error -> "failed " + name + " " + error)
                    .orElse("resolved " + name));
        };
        try (NameWatch watch = new NameWatch(sink, new DnsResolver(), Optional.of(Path.of(arguments[0]))).start()) {
            watch.setNames(Arrays.stream(arguments)
                    .skip(1)
                    .collect(Collectors.toMap(Function.identity(), _ -> Duration.ofSeconds(1))));
            new CountDownLatch(1).await();
        }
    }
}
