package io.weir.failover;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.weir.failover.Talk.Kind;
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
public final class Connections {

    /**
     * The number of handshakes that the client starts at once. It is small, because the server can accept only a
     * limited number of simultaneous handshakes.
     */
    private static final int AT_ONCE = 8;

    /** One in ten long-lived connections sends requests continuously. See {@link Kind#BUSY}. */
    private static final int BUSY = 1;

    private static final int PUSH = 1;

    /** The maximum number of short-lived connections that are open at once. Each takes a file descriptor. */
    private static final int YOUNG = 8000;

    private static final long LONGEST_LIFE = TimeUnit.SECONDS.toNanos(10);

    private static final Duration TIMEOUT = Duration.ofSeconds(90);

    private static final ObjectMapper JSON = new ObjectMapper();

    private final List<Way> ways;
    private final Talk.Room room;
    private final Queue<Runnable> orders = new ConcurrentLinkedQueue<>();
    private final Survey survey = new Survey();
    private final List<Talk> held = new ArrayList<>();
    private final Deque<Integer> vacant = new ArrayDeque<>();
    private final Set<Talk> young = new LinkedHashSet<>();
    private int perSecond;
    private long nextYoung;
    private long streams;

    /** A client's address and the VIP to which it connects. */
    record Way(InetSocketAddress from, InetSocketAddress vip) {}

    private Connections(List<Way> ways) throws IOException {
        this.ways = List.copyOf(ways);
        this.room = new Talk.Room(Selector.open(), new Wheel(System.nanoTime()), ByteBuffer.allocateDirect(Bytes.MOST));
    }

    /** Runs commands from the input until it is closed. Each answer is one line. */
    public static void main(String[] arguments) throws IOException {
        Connections connections = new Connections(Rack.ways());
        Thread.ofPlatform().daemon().start(connections::run);
        BufferedReader orders = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String order = orders.readLine(); order != null; order = orders.readLine()) {
            System.out.println(connections.answer(order.split(" ")));
        }
    }

    private String answer(String... words) {
        try {
            return CheckingClient.DONE
                    + switch (words[0]) {
                        case "hold" -> hold(Integer.parseInt(words[1]));
                        case "release" -> release();
                        case "open" -> openEach(Integer.parseInt(words[1]));
                        case "mark" -> order(() -> survey.mark(held, young, System.nanoTime()));
                        case "struck" -> struck(Instant.parse(words[1]));
                        case "survey" ->
                            JSON.writeValueAsString(survey(Duration.parse(words[1]), Duration.parse(words[2])));
                        default -> throw new IllegalArgumentException("unknown: " + words[0]);
                    };
        } catch (IOException | RuntimeException failed) {
            return String.valueOf(failed).replace('\n', ' ');
        }
    }

    private void run() {
        try {
            for (long last = System.nanoTime(); ; ) {
                room.selector().select(key -> ((Talk) key.attachment()).ready(key, System.nanoTime()), Wheel.pause());
                for (Runnable order = orders.poll(); order != null; order = orders.poll()) {
                    order.run();
                }
                long now = System.nanoTime();
                room.wheel().turn(now);
                open(last, now);
                survey.paused(now - last);
                last = now;
            }
        } catch (IOException failed) {
            throw new IllegalStateException(failed);
        }
    }

    /**
     * Opens the connections that are due.
     *
     * <p>The current timer tick may have closed thousands of sockets, but Java frees their file descriptors only at the
     * next {@code select()}. Opening their replacements now could exhaust the descriptors. So short-lived connections
     * are opened one tick after they are due.
     *
     * @param last the time of the previous tick
     */
    private void open(long last, long now) {
        for (int i = 0; i < AT_ONCE && !vacant.isEmpty(); i++) {
            int place = vacant.pop();
            Talk talk = talk(kindOf(place), now);
            if (place < held.size()) {
                held.set(place, talk);
            } else {
                held.add(talk);
            }
        }
        while (perSecond > 0 && nextYoung <= last) {
            nextYoung += TimeUnit.SECONDS.toNanos(1) / perSecond;
            Talk talk = talk(Kind.YOUNG, now);
            young.add(talk);
            survey.attempted(talk);
            // A connection that opens late still closes at its originally planned time. Otherwise late connections
            // would overlap with newer ones, and the number of open connections could exceed its limit.
            room.wheel().at(nextYoung + lifetime(), _ -> retire(talk));
        }
    }

    private static Kind kindOf(int number) {
        // Connections come in pairs, one IPv4 and one IPv6. Give both connections of a pair the same Kind.
        int place = number / 2 % 10;
        return place < BUSY ? Kind.BUSY : place < BUSY + PUSH ? Kind.PUSH : Kind.IDLE;
    }

    private Talk talk(Kind kind, long now) {
        long stream = streams++;
        Way way = ways.get((int) (stream % ways.size()));
        return Talk.open(room, kind, stream, way.from(), way.vip(), now);
    }

    private long lifetime() {
        return Math.min(LONGEST_LIFE, YOUNG * TimeUnit.SECONDS.toNanos(1) / perSecond);
    }

    /**
     * Closes a short-lived connection that has reached its lifetime. The connection stays open if the test is measuring
     * whether it survives the failover.
     */
    private void retire(Talk talk) {
        if (!survey.wants(talk)) {
            talk.end();
            young.remove(talk);
        }
    }

    private boolean hold(int connections) {
        order(() -> {
            for (int place = 0; place < connections; place++) {
                if (place >= held.size() || held.get(place).hasEnded()) {
                    vacant.add(place);
                }
            }
            return true;
        });
        await("the connections are established", TIMEOUT, () -> {
            return vacant.isEmpty() && held.stream().allMatch(Talk::isSettled);
        });
        // Check for connections that failed during setup. The later measurement would not report them, because it
        // tracks only open connections.
        Map<String, Long> failures = order(() -> held.stream()
                .flatMap(talk -> talk.failure().stream())
                .collect(Collectors.groupingBy(reason -> reason, Collectors.counting())));
        if (!failures.isEmpty()) {
            throw new IllegalStateException("connections failed before the measurement: " + failures);
        }
        return true;
    }

    private boolean release() {
        return order(() -> {
            held.forEach(Talk::end);
            return true;
        });
    }

    private boolean openEach(int connections) {
        return order(() -> {
            perSecond = connections;
            nextYoung = System.nanoTime();
            return true;
        });
    }

    private boolean struck(Instant time) {
        return order(() -> survey.struck(System.nanoTime() - time.until(Instant.now(), ChronoUnit.NANOS)));
    }

    private Outcome survey(Duration watch, Duration timeout) {
        LockSupport.parkNanos(watch.toNanos());
        order(() -> survey.probe(room.wheel(), System.nanoTime()));
        Until.within(timeout, () -> !order(() -> survey.anyBehind(System.nanoTime())));
        return order(() -> {
            Outcome outcome = survey.tell(System.nanoTime(), perSecond);
            survey.close();
            young.forEach(Talk::end);
            young.clear();
            return outcome;
        });
    }

    private void await(String what, Duration timeout, Callable<Boolean> condition) {
        if (!Until.within(timeout, () -> order(condition))) {
            throw new IllegalStateException("timed out after " + timeout.toSeconds() + " s waiting until " + what);
        }
    }

    /** Runs work on the client's thread. */
    private <T> T order(Callable<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        orders.add(() -> {
            try {
                result.complete(work.call());
            } catch (Throwable failed) {
                result.completeExceptionally(failed);
            }
        });
        room.selector().wakeup();
        try {
            return result.get(30, TimeUnit.SECONDS);
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException(interrupted);
        } catch (Exception failed) {
            throw new IllegalStateException(String.valueOf(failed.getMessage()), failed);
        }
    }
}
