package io.weir.failover;

import io.weir.failover.Journal.JournalEntry;
import io.weir.failover.Rack.Place;
import io.weir.failover.SchedulingDelays.Delay;
import io.weir.testing.Run;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * Helps to find out why a VIP moved. Records keepalived's log, the VRRP adverts that were sent and received, and the
 * machine's scheduling delays.
 */
public final class VrrpMonitor implements AutoCloseable {

    /** Gaps between VRRP adverts are logged if they exceed this limit, which is twice the advert interval. */
    private static final Duration MAX_ADVERT_GAP = Duration.ofMillis(100);

    private static final Duration WINDOW_BEFORE = Duration.ofSeconds(2);
    private static final Duration WINDOW_AFTER = Duration.ofSeconds(2);
    private static final int PROCESSORS = Runtime.getRuntime().availableProcessors();

    private final Journal journal;
    private final Drill drill;
    private final List<Path> schedstatFiles;
    private final MachineState initialState;
    private final List<Process> processes = new ArrayList<>();
    private final List<Thread> readers = new ArrayList<>();
    private final List<AdvertGaps> gaps = new ArrayList<>();
    private final SchedulingDelays delays = new SchedulingDelays(PROCESSORS);
    private final Map<Place, Integer> logLinesRead = new EnumMap<>(Place.class);
    private final Thread sampler;

    /**
     * Starts all monitoring processes and waits until they are ready. Their observations are logged to {@code file}.
     */
    public VrrpMonitor(Drill drill, Path file) {
        this.drill = drill;
        this.journal = new Journal(file);
        this.schedstatFiles = Run.shell("pgrep ksoftirqd/")
                .lines()
                .map(process -> Path.of("/proc", process.strip(), "schedstat"))
                .toList();
        this.initialState = MachineState.now(schedstatFiles);
        this.sampler = Thread.ofPlatform().daemon().unstarted(this::sampleEverySecond);
        try {
            for (int i = 0; i < PROCESSORS; i++) {
                int processor = i;
                List<String> command = new ArrayList<>(List.of("taskset", "-c", "" + i, "chrt", "--fifo", "90"));
                command.addAll(JvmCommands.normalPriority("-Xint", "16m", SchedulingProbe.class));
                startProcess(command, line -> recordDelay(processor, line));
            }
            for (Place place : drill.rack().places()) {
                AdvertGaps gaps = new AdvertGaps();
                this.gaps.add(gaps);
                startProcess(
                        List.of(
                                "nsenter",
                                "--net=" + drill.rack().path(place.role()),
                                "tcpdump",
                                "-nttlq",
                                "-i",
                                "any",
                                "--immediate-mode",
                                "ip proto 112"),
                        line -> recordAdvert(place, gaps, line));
            }
            sampler.start();
        } catch (RuntimeException failed) {
            close();
            throw failed;
        }
    }

    /** Starts a program and waits for its first line of output. Passes each later line to {@code consumer}. */
    private void startProcess(List<String> command, Consumer<String> consumer) {
        try {
            Process process =
                    new ProcessBuilder(command).redirectErrorStream(true).start();
            processes.add(process);
            BufferedReader lines = process.inputReader(StandardCharsets.UTF_8);
            if (lines.readLine() == null) {
                throw new IllegalStateException(String.join(" ", command) + " printed no output");
            }
            readers.add(Thread.ofPlatform().daemon().start(() -> readLines(lines, consumer)));
        } catch (IOException failed) {
            throw new UncheckedIOException(failed);
        }
    }

    private static void readLines(BufferedReader lines, Consumer<String> consumer) {
        try {
            for (String line = lines.readLine(); line != null; line = lines.readLine()) {
                consumer.accept(line);
            }
        } catch (IOException closed) {
            // The program's output was closed, so stop reading.
        }
    }

    private void recordDelay(int processor, String line) {
        String[] fields = line.split(" ");
        Instant due = Instant.EPOCH.plusNanos(Long.parseLong(fields[0]));
        Delay delay = new Delay(due, due.plusNanos(Long.parseLong(fields[1])));
        delays.add(processor, delay);
        journal.add(
                delay.ranAt(),
                "processor " + processor + " ran a real-time process "
                        + delay.length().toMillis() + " ms late");
    }

    private void recordAdvert(Place place, AdvertGaps nodeGaps, String line) {
        nodeGaps.parse(line)
                .filter(gap -> gap.length().compareTo(MAX_ADVERT_GAP) > 0)
                .ifPresent(gap -> journal.add(gap.end(), place.role() + " " + gap.describe()));
    }

    private void sampleEverySecond() {
        MachineState before = initialState;
        try {
            while (true) {
                Thread.sleep(Duration.ofSeconds(1));
                MachineState now = MachineState.now(schedstatFiles);
                journal.add(Instant.now(), before.summary(now));
                before = now;
                collectLogs();
            }
        } catch (InterruptedException closed) {
            collectLogs();
        }
    }

    private void collectLogs() {
        for (Place place : drill.rack().places()) {
            List<String> logLines = drill.node(place).keepalived().logLines();
            for (String line : logLines.subList(logLinesRead.getOrDefault(place, 0), logLines.size())) {
                KeepalivedLine.parse(line)
                        .ifPresent(parsed ->
                                journal.add(parsed.time(), place.role() + " keepalived: " + parsed.message()));
            }
            logLinesRead.put(place, logLines.size());
        }
    }

    /** Returns why the VIP moved to another host at the given time, according to keepalived's log. */
    public MoveCause cause(Instant time) {
        return MoveCause.of(around(time).toList());
    }

    /** Returns the log lines and timing observations from around the given time. */
    public Collection<String> logAround(Instant time) {
        return around(time).toList();
    }

    private Stream<String> around(Instant time) {
        return journal.around(time, WINDOW_BEFORE, WINDOW_AFTER).stream().map(JournalEntry::toString);
    }

    /** Returns the longest time between two consecutive VRRP advertisements that any node sent. */
    public double maxSendGapMillis() {
        return maxMillis(gaps.stream().map(AdvertGaps::longestSentGap));
    }

    /** Returns the longest time between two consecutive VRRP advertisements that any node received. */
    public double maxReceiveGapMillis() {
        return maxMillis(gaps.stream().map(AdvertGaps::longestReceivedGap));
    }

    /** Returns the longest time for which any single CPU was stalled. */
    public double maxCpuStallMillis() {
        return maxMillis(Stream.of(delays.longest()));
    }

    /** Returns the longest time for which all CPUs were stalled at once. */
    public double maxGlobalStallMillis() {
        return maxMillis(Stream.of(delays.longestGlobalStall()));
    }

    private static double maxMillis(Stream<Duration> durations) {
        return durations.mapToLong(Duration::toNanos).max().orElse(0) / 1e6;
    }

    public MachineState initialState() {
        return initialState;
    }

    public MachineState currentState() {
        return MachineState.now(schedstatFiles);
    }

    /** Stops monitoring, and waits until all observations are recorded. */
    public void stop() {
        sampler.interrupt();
        processes.forEach(Process::destroy);
        try {
            sampler.join();
            for (Thread reader : readers) {
                reader.join();
            }
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        stop();
    }
}
