package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.TargetRow;
import io.weir.cli.render.Terminal;
import io.weir.cli.render.TextFormat;
import io.weir.cli.render.TopFrame;
import io.weir.cli.render.TopRow;
import io.weir.cli.render.TrafficCounters;
import io.weir.model.Interrupts;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

@Command(name = "top", description = """
        Show live traffic by target, the busiest first

        In a terminal, the page refreshes until you press q. The keys n, a, b, p and t sort by new connections, \
        active connections, bytes, packets and target; r reverses the order.

        Without a terminal, it prints one page, or the number given with -n.""")
final class TopCommand extends NodeCommand {

    private static final double MIN_INTERVAL_SECONDS = 0.1;
    private static final int MAX_INTERVAL_SECONDS = 3600;
    private static final int UNLIMITED = Integer.MAX_VALUE;

    @Option(names = "--interval", paramLabel = "SECONDS", description = "The time between two pages (default: 1)")
    private double interval = 1;

    @Option(
            names = "--sort",
            paramLabel = "WORD",
            description = "Sort by new, active, bytes, packets or target (default: new)")
    private String sort = "new";

    @Option(names = "-n", paramLabel = "N", description = "Exit after this many pages")
    private @Nullable Integer pages;

    private TopRow.Order order = TopRow.Order.NEW;
    private boolean reversed;
    private Optional<String> backupNote = Optional.empty();

    private TrafficCounters lastCounters = TrafficCounters.NONE;

    @Override
    void run() {
        refuseIf(
                !(interval >= MIN_INTERVAL_SECONDS && interval <= MAX_INTERVAL_SECONDS),
                "--interval must be from %s to %s seconds, not %s"
                        .formatted(MIN_INTERVAL_SECONDS, MAX_INTERVAL_SECONDS, interval));
        refuseIf(pages != null && pages < 1, "-n must be at least 1, not " + pages);
        order = parseEnum("--sort", sort, TopRow.Order.values());

        lastCounters = readCountersAndRole();
        try (Terminal terminal = isJson() ? null : Terminal.open().orElse(null)) {
            Interrupts.Wait showPages = terminal == null ? this::print : () -> draw(terminal);
            markFailedIf(!Interrupts.await(showPages));
        }
    }

    private TrafficCounters readCountersAndRole() {
        Supplier<TrafficCounters> traffic = node().getAsync("traffic", TrafficCounters::parse);
        backupNote = NodeStatus.backupNote(node());
        return traffic.get();
    }

    private TopFrame nextFrame() {
        Supplier<List<TargetRow>> targets = node().getAsync("health", TargetRow::parse);
        TrafficCounters counters = readCountersAndRole();
        TopFrame frame = TopFrame.between(targets.get(), lastCounters, counters);
        lastCounters = counters;
        return frame;
    }

    private Duration interval() {
        return Duration.ofNanos((long) (interval * 1e9));
    }

    private void print() throws InterruptedException {
        for (int page = 0; page < (pages == null ? 1 : pages) && !out().checkError(); page++) {
            Thread.sleep(interval());
            TopFrame frame = nextFrame();
            if (isJson()) {
                out().println(CliJson.line(frame.sorted(order, reversed)));
            } else {
                out().println(String.join("\n", frame.lines(header(), order, reversed, UNLIMITED, UNLIMITED)) + "\n");
            }
        }
    }

    private String header() {
        return backupNote.orElse(
                "weir at " + node().address() + ", by " + TextFormat.label(order) + (reversed ? ", reversed" : ""));
    }

    private void draw(Terminal terminal) throws InterruptedException {
        TopFrame frame =
                TopFrame.between(node().getAsync("health", TargetRow::parse).get(), lastCounters, lastCounters);
        String error = "";
        for (int page = 0; page <= (pages == null ? UNLIMITED - 1 : pages); page++) {
            if (page > 0) {
                try {
                    frame = nextFrame();
                    error = "";
                } catch (CommandFailure e) { // not fatal, because the node may be restarting
                    error = String.valueOf(e.getMessage());
                }
            }
            if (!showUntilNext(frame, error, terminal)) {
                return;
            }
        }
    }

    /** Returns false if the user quits. */
    private boolean showUntilNext(TopFrame frame, String error, Terminal terminal) throws InterruptedException {
        long deadlineNanos = System.nanoTime() + interval().toNanos();
        while (true) {
            Terminal.Size size = terminal.size();
            String header = error.isEmpty() ? header() + "; n a b p t sort, r reverses, q quits" : error;
            terminal.draw(frame.lines(header, order, reversed, size.columns(), size.rows()));
            long remainingNanos = deadlineNanos - System.nanoTime();
            Integer key = remainingNanos <= 0 ? null : terminal.pollKey(Duration.ofNanos(remainingNanos));
            if (key == null) {
                return true;
            }
            if (key == 'q') {
                return false;
            }
            handleKey(key);
        }
    }

    private void handleKey(int key) {
        reversed ^= key == 'r';
        for (TopRow.Order candidate : TopRow.Order.values()) {
            if (candidate.key() == key) {
                order = candidate;
                reversed = false;
            }
        }
    }
}
