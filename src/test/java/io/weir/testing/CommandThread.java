// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.weir.cli.commands.Cli;
import io.weir.cli.local.LocalServices;
import io.weir.linux.Libc;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintWriter;
import java.io.UncheckedIOException;
import java.nio.channels.Channels;
import java.nio.channels.Pipe;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** A weir command that runs on a thread of the test's JVM, and looks like a process to its caller. */
final class CommandThread extends Process {

    private final CommandConnections connections = new CommandConnections();
    private final Pipe output = pipe();
    private final Pipe errors = pipe();
    private final Thread thread;
    private volatile int status = -1;

    CommandThread(Path namespace, String... arguments) {
        thread = Thread.ofPlatform().daemon().start(() -> {
            try (PrintWriter out = writer(output);
                    PrintWriter err = writer(errors)) {
                Libc.enterNetworkNamespace(namespace.toString());
                connections.trackCurrentThread();
                status = new Cli(new LocalServices(), out, err).run(arguments);
            }
        });
    }

    private static Pipe pipe() {
        try {
            return Pipe.open();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static PrintWriter writer(Pipe pipe) {
        return new PrintWriter(Channels.newOutputStream(pipe.sink()), true, UTF_8);
    }

    @Override
    public OutputStream getOutputStream() {
        return OutputStream.nullOutputStream();
    }

    @Override
    public InputStream getInputStream() {
        return Channels.newInputStream(output.source());
    }

    @Override
    public InputStream getErrorStream() {
        return Channels.newInputStream(errors.source());
    }

    @Override
    public int waitFor() throws InterruptedException {
        thread.join();
        return status;
    }

    @Override
    public boolean waitFor(long timeout, TimeUnit unit) throws InterruptedException {
        return thread.join(Duration.ofNanos(unit.toNanos(timeout)));
    }

    @Override
    public int exitValue() {
        if (thread.isAlive()) {
            throw new IllegalThreadStateException("the command has not ended");
        }
        return status;
    }

    @Override
    public void destroy() {
        if (thread.isAlive()) {
            connections.close();
            thread.interrupt();
        }
    }
}
