package io.weir.lab;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** Opens many TCP connections or UDP flows from one host, a few at a time. */
final class ParallelClients {

    /** How many connections are opened in parallel. The number is small, so that two CPUs can handle the load. */
    private static final int PARALLELISM = 8;

    private ParallelClients() {}

    /** Opens one TCP connection or UDP flow. */
    interface Connector {
        EchoClient open() throws IOException;
    }

    /** Opens connections and sends one request over each. Returns the number of answers per server. */
    static SortedMap<String, Integer> countByServer(int connections, Connector connector) {
        SortedMap<String, Integer> counts = new TreeMap<>();
        repeat(connections, () -> {
                    try (EchoClient connection = connector.open()) {
                        return connection.request();
                    }
                })
                .forEach(name -> counts.merge(name, 1, Integer::sum));
        return counts;
    }

    /** Opens TCP connections or UDP flows, and leaves them open. */
    static List<EchoClient> open(int connections, Connector connector) {
        return repeat(connections, connector::open);
    }

    static <T> List<T> repeat(int times, Callable<T> task) {
        try (ExecutorService threads =
                Executors.newFixedThreadPool(PARALLELISM, Thread.ofVirtual().factory())) {
            List<Future<T>> futures = new ArrayList<>();
            for (int i = 0; i < times; i++) {
                futures.add(threads.submit(task));
            }
            List<T> results = new ArrayList<>();
            for (Future<T> future : futures) {
                results.add(future.get());
            }
            return results;
        } catch (ExecutionException failed) {
            throw new AssertionError(failed.getCause().toString(), failed.getCause());
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        }
    }
}
