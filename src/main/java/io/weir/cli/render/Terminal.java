package io.weir.cli.render;

import io.weir.cli.ControlCharacters;
import io.weir.cli.ProcessOutput;
import java.io.Console;
import java.io.IOException;
import java.io.PrintStream;
import java.lang.ProcessBuilder.Redirect;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The terminal of this process, used to redraw a page and read single keys. Its previous modes are restored on close,
 * or when a signal ends the process. Java cannot switch terminal modes, so stty(1) does it.
 */
public final class Terminal implements AutoCloseable {

    // xterm control sequences. The alternate screen is shown without a cursor.
    private static final String ENTER_ALT_SCREEN = "\u001b[?1049h\u001b[?25l";

    private static final String LEAVE_ALT_SCREEN = "\u001b[?25h\u001b[?1049l";
    private static final String CURSOR_HOME = "\u001b[H";
    private static final String ERASE_LINE = "\u001b[K";
    private static final String ERASE_BELOW = "\u001b[J";

    private static final Size DEFAULT_SIZE = new Size(80, 24);

    private final PrintStream out = System.out;
    private final BlockingQueue<Integer> keys = new LinkedBlockingQueue<>();
    private final String savedSettings;
    private final Thread shutdownHook = Thread.ofPlatform().unstarted(this::restore);

    /** @param savedSettings the terminal settings to restore on close, as printed by {@code stty -g} */
    private Terminal(String savedSettings) {
        this.savedSettings = savedSettings;
        Runtime.getRuntime().addShutdownHook(shutdownHook);
        stty("-icanon", "-echo", "min", "1");
        out.print(ENTER_ALT_SCREEN);
        Thread.ofPlatform().daemon().start(this::readKeys);
    }

    public record Size(int columns, int rows) {}

    public static Optional<Terminal> open() {
        Console console = System.console();
        String term = System.getenv("TERM");
        if (console == null || !console.isTerminal() || term == null || term.equals("dumb")) {
            return Optional.empty();
        }
        return stty("-g").map(Terminal::new);
    }

    private static Optional<String> stty(String... arguments) {
        ProcessBuilder stty = new ProcessBuilder("stty").redirectInput(Redirect.INHERIT);
        stty.command().addAll(List.of(arguments));
        return ProcessOutput.ifSuccessful(stty);
    }

    private void readKeys() {
        try {
            for (int key = System.in.read(); key >= 0; key = System.in.read()) {
                keys.add(key);
            }
        } catch (IOException closed) {
            // Standard input was closed, so there are no more keys to read.
        }
    }

    public Size size() {
        String[] numbers = stty("size").orElse("").split(" ");
        boolean isKnown = numbers.length == 2 && !numbers[0].equals("0") && !numbers[1].equals("0");
        return isKnown ? new Size(Integer.parseInt(numbers[1]), Integer.parseInt(numbers[0])) : DEFAULT_SIZE;
    }

    /** Redraws the screen with these lines. The caller must make sure that they fit into the window. */
    public void draw(List<String> lines) {
        StringBuilder page = new StringBuilder(CURSOR_HOME);
        // Erase each line before writing it. Erasing afterwards would remove the last character of a full-width line.
        for (int i = 0; i < lines.size(); i++) {
            page.append(i == 0 ? "" : "\r\n").append(ERASE_LINE).append(ControlCharacters.replaceAll(lines.get(i)));
        }
        out.print(page.append(ERASE_BELOW));
        out.flush();
    }

    public @Nullable Integer pollKey(Duration timeout) throws InterruptedException {
        return keys.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
    }

    private void restore() {
        out.print(LEAVE_ALT_SCREEN);
        out.flush();
        stty(savedSettings);
    }

    @Override
    public void close() {
        Runtime.getRuntime().removeShutdownHook(shutdownHook);
        restore();
    }
}
