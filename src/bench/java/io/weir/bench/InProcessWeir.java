package io.weir.bench;

import io.weir.LoadBalancer;
import io.weir.config.ConfigFile;
import io.weir.dataplane.attach.Detach;
import io.weir.linux.bpf.BpfMap;
import io.weir.model.Desired;
import io.weir.testing.Leftovers;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;

/** Runs Weir inside this JVM, in the calling thread's network namespace. Closing it removes all its BPF objects. */
final class InProcessWeir implements AutoCloseable {

    private final Path pins;
    private final LoadBalancer loadBalancer;
    private final Thread shutdownHook =
            Thread.ofPlatform().unstarted(() -> Leftovers.remove(Leftovers.ownName(Bench.NAME)));

    /**
     * Starts the load balancer.
     *
     * @param proxies the value of the configuration key {@code :proxies}, in EDN syntax
     * @param connections the capacity of the flow table
     */
    InProcessWeir(String proxies, int connections) {
        this.pins = WeirProcess.pinPath("node");
        // Unpin the BPF objects even if the benchmark is interrupted, so that the kernel can free them.
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        this.loadBalancer = LoadBalancer.start(parse(proxies, connections));
    }

    LoadBalancer loadBalancer() {
        return loadBalancer;
    }

    Desired parse(String proxies, int connections) {
        return ConfigFile.parse(
                "{:proxies " + proxies + " :settings {:xdp-mode :native :connection-timeout-sec 86400 :max-connections "
                        + connections + " :pin-path \"" + pins + "\"}}",
                "bench");
    }

    Path pins() {
        return pins;
    }

    BpfMap map(String name) throws IOException {
        return new PinnedMaps(pins).open(name);
    }

    /** The kernel memory of each map in megabytes, as the kernel reports it. */
    Map<String, Double> megabytesByMap() throws IOException {
        Map<String, Double> megabytes = new TreeMap<>();
        for (Path pin : new PinnedMaps(pins).paths()) {
            try (BpfMap map = BpfMap.open(pin)) {
                megabytes.put(pin.getFileName().toString(), KernelMemory.megabytes(map));
            }
        }
        return megabytes;
    }

    /** The names of the largest maps. */
    String largestMaps() throws IOException {
        return megabytesByMap().entrySet().stream()
                .sorted(Map.Entry.<String, Double>comparingByValue().reversed())
                .limit(8)
                .map(entry -> entry.getKey() + " " + Numbers.format(entry.getValue()))
                .collect(Collectors.joining(", "));
    }

    @Override
    public void close() {
        loadBalancer.close();
        Detach.everythingUnder(pins);
        try {
            Runtime.getRuntime().removeShutdownHook(shutdownHook);
        } catch (IllegalStateException shuttingDown) {
            // The JVM is already shutting down, so the hook cannot be removed. A second cleanup is harmless.
        }
    }
}
