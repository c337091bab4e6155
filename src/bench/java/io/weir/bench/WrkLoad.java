package io.weir.bench;

import io.weir.testing.BackgroundProcess;
import io.weir.testing.Run;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Runs wrk in the client's namespace, and measures the processor time of client and servers. */
final class WrkLoad {

    private static final Pattern REQUESTS = Pattern.compile("(\\d+) requests in ([0-9.]+)(ms|s|m)");
    private static final Pattern PERCENTILE = Pattern.compile("(50|99)%\\s+([0-9.]+)(us|ms|s)");
    private static final Pattern TIME = Pattern.compile("(\\d+)m([0-9.]+)s");
    private static final Pattern ERRORS =
            Pattern.compile("Socket errors: connect (\\d+), read (\\d+), write (\\d+), timeout (\\d+)");

    private final Site site;
    private final List<BackgroundProcess> servers;
    private final List<Path> softirqSchedstats;

    WrkLoad(Site site, List<BackgroundProcess> servers) {
        this.site = site;
        this.servers = servers;
        this.softirqSchedstats = Run.shell("pgrep ksoftirqd/")
                .lines()
                .map(pid -> Path.of("/proc", pid.strip(), "schedstat"))
                .toList();
    }

    /** The result of one wrk run: requests per second, median and p99 latency, and CPU time per request. */
    record Result(double perSecond, double medianMillis, double p99Millis, double cpuMicros) {}

    Result run(String address, int port, int seconds, String options) {
        long before = serverCpuNanos();
        String output = site.shell(
                Site.CLIENT,
                "wrk -t1 -c64 -d" + seconds + "s --latency " + options + " http://" + address + ":" + port
                        + "/; times");
        double cpu = (serverCpuNanos() - before) / 1e3 + clientMicros(output);
        Matcher requests = REQUESTS.matcher(output);
        if (!requests.find()) {
            throw new IllegalStateException("unexpected wrk output: " + output);
        }
        requireFewErrors(output);
        double count = Double.parseDouble(requests.group(1));
        return new Result(
                count / seconds(requests.group(2), requests.group(3)),
                percentileMillis(output, "50"),
                percentileMillis(output, "99"),
                cpu / count);
    }

    private long serverCpuNanos() {
        long sum = servers.stream().mapToLong(BackgroundProcess::cpuNanos).sum();
        for (Path schedstat : softirqSchedstats) {
            try {
                sum += Long.parseLong(Files.readString(schedstat).split(" ")[0]);
            } catch (IOException unreadable) {
                throw new UncheckedIOException(unreadable);
            }
        }
        return sum;
    }

    /** Returns wrk's CPU time from the output of the shell builtin "times", whose last line covers child processes. */
    private static double clientMicros(String output) {
        Matcher time = TIME.matcher(output.lines().toList().getLast());
        double seconds = 0;
        while (time.find()) {
            seconds += Integer.parseInt(time.group(1)) * 60 + Double.parseDouble(time.group(2));
        }
        return seconds * 1e6;
    }

    /** Fails if wrk reports too many socket errors, because failed requests would make a load balancer look fast. */
    private static void requireFewErrors(String output) {
        Matcher errors = ERRORS.matcher(output);
        if (errors.find() && Integer.parseInt(errors.group(1)) + Integer.parseInt(errors.group(4)) > 64) {
            throw new IllegalStateException("connections failed: " + errors.group());
        }
    }

    private static double percentileMillis(String output, String percent) {
        Matcher percentile = PERCENTILE.matcher(output);
        while (percentile.find()) {
            if (percentile.group(1).equals(percent)) {
                return 1e3 * seconds(percentile.group(2), percentile.group(3));
            }
        }
        throw new IllegalStateException("no percentile in wrk output: " + output);
    }

    private static double seconds(String number, String unit) {
        return Double.parseDouble(number)
                * switch (unit) {
                    case "us" -> 1e-6;
                    case "ms" -> 1e-3;
                    case "s" -> 1;
                    default -> 60;
                };
    }
}
