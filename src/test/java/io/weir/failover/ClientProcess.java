package io.weir.failover;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.failover.CheckedConnection.Kind;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.nio.channels.Selector;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;

/**
 * The client process, which {@link CheckingClient} controls through text commands. It handles all connections on one
 * thread and checks every byte.
 */
public final class ClientProcess {

    /**
     * The number of handshakes that the client starts at once. It is small, because the server can accept only a
     * limited number of simultaneous handshakes.
     */
    private static final int HANDSHAKE_BATCH = 8;

    /** One in ten long-lived connections sends requests continuously. See {@link Kind#BUSY}. */
    private static final int BUSY_PER_TEN = 1;

    private static final int PUSH_PER_TEN = 1;

    /** The maximum number of short-lived connections that are open at once. Each takes a file descriptor. */
    private static final int MAX_SHORT_LIVED = 8000;

    private static final long MAX_LIFETIME_NANOS = TimeUnit.SECONDS.toNanos(10);

    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private static final ObjectMapper JSON = new ObjectMapper();

    private final List<AddressPair> addressPairs;
    private final CheckedConnection.Context context;
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final FailoverMeasurement measurement = new FailoverMeasurement();
    private final List<CheckedConnection> longLived = new ArrayList<>();
    private final Deque<Integer> vacantSlots = new ArrayDeque<>();
    private final Set<CheckedConnection> shortLived = new LinkedHashSet<>();
    private int perSecond;
    private long nextOpenNanos;
    private long nextStreamId;

    /** A client's address and the VIP to which it connects. */
    record AddressPair(InetSocketAddress client, InetSocketAddress vip) {}

    private ClientProcess(List<AddressPair> addressPairs) throws IOException {
        this.addressPairs = List.copyOf(addressPairs);
        this.context = new CheckedConnection.Context(
                Selector.open(),
                new DrillTimerWheel(System.nanoTime()),
                ByteBuffer.allocateDirect(PayloadPattern.MAX_CHUNK_BYTES));
    }

    /** Runs commands from the input until it is closed. Each answer is one line. */
    public static void main(String[] arguments) throws IOException {
        ClientProcess client = new ClientProcess(Rack.addressPairs());
        Thread.ofPlatform().daemon().start(client::run);
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            System.out.println(client.execute(line.split(" ")));
        }
    }

    private String execute(String... words) {
        try {
            return CheckingClient.SUCCESS_PREFIX
                    + switch (words[0]) {
                        case "hold" -> hold(Integer.parseInt(words[1]));
                        case "release" -> release();
                        case "open" -> openPerSecond(Integer.parseInt(words[1]));
                        case "mark" -> callOnLoop(() -> measurement.start(longLived, shortLived, System.nanoTime()));
                        case "struck" -> faultInjected(Instant.parse(words[1]));
                        case "survey" ->
                            JSON.writeValueAsString(measure(Duration.parse(words[1]), Duration.parse(words[2])));
                        default -> throw new IllegalArgumentException("unknown: " + words[0]);
                    };
        } catch (IOException | RuntimeException e) {
            return String.valueOf(e).replace('\n', ' ');
        }
    }

    private void run() {
        try {
            for (long lastTick = System.nanoTime(); ; ) {
                context.selector()
                        .select(
                                key -> ((CheckedConnection) key.attachment()).handleKey(key, System.nanoTime()),
                                DrillTimerWheel.tickMillis());
                for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
                    task.run();
                }
                long now = System.nanoTime();
                context.wheel().advance(now);
                openDue(lastTick, now);
                measurement.recordPause(now - lastTick);
                lastTick = now;
            }
        } catch (IOException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Opens the connections that are due. */
    private void openDue(long lastTick, long now) {
        for (int i = 0; i < HANDSHAKE_BATCH && !vacantSlots.isEmpty(); i++) {
            int slot = vacantSlots.pop();
            CheckedConnection connection = connect(kindOf(slot), now);
            if (slot < longLived.size()) {
                longLived.set(slot, connection);
            } else {
                longLived.add(connection);
            }
        }
        // Open short-lived connections one tick late, to avoid running out of file descriptors. Java frees the
        // descriptors of closed sockets only in select(), and the delay lets select() run first.
        while (perSecond > 0 && nextOpenNanos <= lastTick) {
            nextOpenNanos += TimeUnit.SECONDS.toNanos(1) / perSecond;
            CheckedConnection connection = connect(Kind.YOUNG, now);
            shortLived.add(connection);
            measurement.recordAttempt(connection);
            // Close on schedule even if the connection opened late, so that connections do not pile up.
            context.wheel().schedule(nextOpenNanos + lifetimeNanos(), _ -> retire(connection));
        }
    }

    private static Kind kindOf(int number) {
        // Connections come in pairs, one IPv4 and one IPv6. Give both connections of a pair the same Kind.
        int bucket = number / 2 % 10;
        return bucket < BUSY_PER_TEN ? Kind.BUSY : bucket < BUSY_PER_TEN + PUSH_PER_TEN ? Kind.PUSH : Kind.IDLE;
    }

    private CheckedConnection connect(Kind kind, long now) {
        long stream = nextStreamId++;
        AddressPair pair = addressPairs.get((int) (stream % addressPairs.size()));
        return CheckedConnection.open(context, kind, stream, pair.client(), pair.vip(), now);
    }

    private long lifetimeNanos() {
        return Math.min(MAX_LIFETIME_NANOS, MAX_SHORT_LIVED * TimeUnit.SECONDS.toNanos(1) / perSecond);
    }

    /** Closes a short-lived connection, unless the current measurement needs it. */
    private void retire(CheckedConnection connection) {
        if (!measurement.tracksShortLived(connection)) {
            connection.close();
            shortLived.remove(connection);
        }
    }

    private boolean hold(int connections) {
        callOnLoop(() -> {
            for (int slot = 0; slot < connections; slot++) {
                if (slot >= longLived.size() || longLived.get(slot).isClosed()) {
                    vacantSlots.add(slot);
                }
            }
            return true;
        });
        await("the connections are established", TIMEOUT, () -> {
            return vacantSlots.isEmpty() && longLived.stream().allMatch(CheckedConnection::isSettled);
        });
        // Check for connections that failed during setup. The later measurement would not report them, because it
        // tracks only open connections.
        Map<String, Long> failures = callOnLoop(() -> longLived.stream()
                .flatMap(connection -> connection.failure().stream())
                .collect(Collectors.groupingBy(reason -> reason, Collectors.counting())));
        if (!failures.isEmpty()) {
            throw new IllegalStateException("connections failed before the measurement: " + failures);
        }
        return true;
    }

    private boolean release() {
        return callOnLoop(() -> {
            longLived.forEach(CheckedConnection::close);
            return true;
        });
    }

    private boolean openPerSecond(int connections) {
        return callOnLoop(() -> {
            perSecond = connections;
            nextOpenNanos = System.nanoTime();
            return true;
        });
    }

    private boolean faultInjected(Instant time) {
        return callOnLoop(
                () -> measurement.recordFault(System.nanoTime() - time.until(Instant.now(), ChronoUnit.NANOS)));
    }

    private Outcome measure(Duration duration, Duration timeout) {
        LockSupport.parkNanos(duration.toNanos());
        callOnLoop(() -> measurement.probe(context.wheel(), System.nanoTime()));
        Until.within(timeout, () -> !callOnLoop(() -> measurement.anyStalled(System.nanoTime())));
        return callOnLoop(() -> {
            Outcome outcome = measurement.finish(System.nanoTime(), perSecond);
            measurement.reset();
            shortLived.forEach(CheckedConnection::close);
            shortLived.clear();
            return outcome;
        });
    }

    private void await(String description, Duration timeout, Callable<Boolean> condition) {
        if (!Until.within(timeout, () -> callOnLoop(condition))) {
            throw new IllegalStateException(
                    "timed out after " + timeout.toSeconds() + " s waiting until " + description);
        }
    }

    /** Runs work on the client's thread. */
    private <T> T callOnLoop(Callable<T> task) {
        CompletableFuture<T> result = new CompletableFuture<>();
        tasks.add(() -> {
            try {
                result.complete(task.call());
            } catch (Throwable e) {
                result.completeExceptionally(e);
            }
        });
        context.selector().wakeup();
        try {
            return result.get(30, TimeUnit.SECONDS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        } catch (Exception e) {
            throw new IllegalStateException(String.valueOf(e.getMessage()), e);
        }
    }
}
