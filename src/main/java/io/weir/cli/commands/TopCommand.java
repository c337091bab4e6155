package io.weir.cli.commands;

import static io.weir.cli.CommandFailure.refuseIf;

import io.weir.cli.CliJson;
import io.weir.cli.CommandFailure;
import io.weir.cli.ExitCode;
import io.weir.cli.client.NodeClient;
import io.weir.cli.render.NodeStatus;
import io.weir.cli.render.TargetRow;
import io.weir.cli.render.Terminal;
import io.weir.cli.render.TextFormat;
import io.weir.cli.render.TopFrame;
import io.weir.cli.render.TopRow;
import io.weir.cli.render.TrafficCounters;
import java.time.Duration;
import java.util.Arrays;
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

    private static final double SHORTEST_SECONDS = 0.1;
    private static final double LONGEST_SECONDS = 3600;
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
    private Optional<String> backup = Optional.empty();

    private record Sample(TrafficCounters traffic, List<TargetRow> targets) {
        TopFrame since(Sample before) {
            return TopFrame.between(targets, before.traffic, traffic);
        }
    }

    @Override
    void validateOptions() {
        refuseIf(
                !(interval >= SHORTEST_SECONDS && interval <= LONGEST_SECONDS),
                "--interval must be from 0.1 to 3600 seconds, not " + interval);
        refuseIf(pages != null && pages < 1, "-n must be at least 1, not " + pages);
        order = Arrays.stream(TopRow.Order.values())
                .filter(one -> TextFormat.word(one).equals(sort))
                .findFirst()
                .orElseThrow(() -> CommandFailure.usage(
                        "--sort must be new, active, bytes, packets or target, not '" + sort + "'"));
    }

    @Override
    int call(NodeClient node) {
        Sample first = sample(node, false);
        Optional<Terminal> terminal = isJson() ? Optional.empty() : Terminal.open();
        try {
            if (terminal.isPresent()) {
                try (Terminal page = terminal.get()) {
                    draw(node, first, page);
                }
            } else {
                print(node, first);
            }
            return ExitCode.DONE;
        } catch (InterruptedException interrupted) {
            Thread.currentThread().interrupt();
            return ExitCode.FAILED;
        }
    }

    /**
     * @param withTargets whether to fetch the targets' health too. The first sample does not need it, because that
     *     sample only provides the starting counts
     */
    private Sample sample(NodeClient node, boolean withTargets) {
        Supplier<TrafficCounters> traffic = node.getAsync("traffic", TrafficCounters::parse);
        Supplier<List<TargetRow>> targets = withTargets ? node.getAsync("health", TargetRow::parse) : List::of;
        backup = NodeStatus.backupNote(node);
        return new Sample(traffic.get(), targets.get());
    }

    private Duration interval() {
        return Duration.ofNanos((long) (interval * 1e9));
    }

    private void print(NodeClient node, Sample first) throws InterruptedException {
        Sample before = first;
        for (int page = 0; page < (pages == null ? 1 : pages) && !out().checkError(); page++) {
            Thread.sleep(interval());
            Sample now = sample(node, true);
            TopFrame frame = now.since(before);
            before = now;
            if (isJson()) {
                out().println(CliJson.line(frame.sorted(order, reversed)));
            } else {
                out().println(String.join("\n", frame.lines(head(node), order, reversed, UNLIMITED, UNLIMITED)) + "\n");
            }
        }
    }

    private String head(NodeClient node) {
        return backup.orElse("weir at " + node.address() + ", by " + sort + (reversed ? ", reversed" : ""));
    }

    private void draw(NodeClient node, Sample first, Terminal terminal) throws InterruptedException {
        Sample before = first;
        TopFrame frame =
                TopFrame.between(node.getAsync("health", TargetRow::parse).get(), first.traffic(), first.traffic());
        String error = "";
        for (int page = 0; page <= (pages == null ? UNLIMITED - 1 : pages); page++) {
            if (page > 0) {
                try {
                    Sample now = sample(node, true);
                    frame = now.since(before);
                    before = now;
                    error = "";
                } catch (CommandFailure failed) { // not fatal, because the node may be restarting
                    error = String.valueOf(failed.getMessage());
                }
            }
            if (!showUntilNext(node, frame, error, terminal)) {
                return;
            }
        }
    }

    /**
     * Displays the frame and handles key presses until the next refresh is due.
     *
     * @return false if the user quits
     */
    private boolean showUntilNext(NodeClient node, TopFrame frame, String error, Terminal terminal)
            throws InterruptedException {
        long next = System.nanoTime() + interval().toNanos();
        while (true) {
            Terminal.Size size = terminal.size();
            String head = error.isEmpty() ? head(node) + "; n a b p t sort, r reverses, q quits" : error;
            terminal.draw(frame.lines(head, order, reversed, size.columns(), size.rows()));
            long left = next - System.nanoTime();
            if (left <= 0) {
                return true;
            }
            Optional<Integer> key = terminal.key(Duration.ofNanos(left));
            if (key.isEmpty()) {
                return true;
            }
            if (key.get() == 'q') {
                return false;
            }
            handleKey((char) key.get().intValue());
        }
    }

    private void handleKey(char key) {
        reversed ^= key == 'r';
        Arrays.stream(TopRow.Order.values())
                .filter(one -> one.key() == key)
                .findFirst()
                .ifPresent(chosen -> {
                    order = chosen;
                    sort = TextFormat.word(chosen);
                    reversed = false;
                });
    }
}
