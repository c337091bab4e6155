package io.weir.cli.commands;

import io.weir.cli.CommandServices;
import io.weir.cli.client.FileArgument;
import io.weir.model.Desired;
import io.weir.model.Plural;
import io.weir.model.Settings;
import io.weir.node.Daemon;
import io.weir.node.RunRequest;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

@Command(name = "run", description = "Run the load balancer (the default command)")
final class RunCommand extends CliCommand {

    private static final int START_TIMEOUT_SECONDS = 10;

    @Mixin
    private final RunOptions options = new RunOptions();

    @Mixin
    private final FileArgument file = new FileArgument();

    @Override
    void run() throws InterruptedException {
        options.config(file);
        run(services(), options);
    }

    static void run(CommandServices services, RunOptions options) throws InterruptedException {
        RunRequest request = options.request(services);
        Desired desired = request.desired();
        Privileges.require("run");
        Logger log = LoggerFactory.getLogger(RunCommand.class);
        CompletableFuture<Daemon> started = new CompletableFuture<>();
        onHangup(() -> started.thenAccept(Daemon::onHangup));
        AtomicBoolean stopping = new AtomicBoolean();
        CountDownLatch stopped = new CountDownLatch(1);
        Runtime.getRuntime().addShutdownHook(Thread.ofPlatform().unstarted(() -> {
            stopping.set(true);
            stop(started, log, desired.settings().onStop());
            stopped.countDown();
        }));
        Daemon node;
        try {
            node = services.start(request);
            started.complete(node);
        } catch (RuntimeException e) {
            started.completeExceptionally(e);
            throw e;
        }
        node.awaitReady();
        if (stopping.get()) {
            return; // the shutdown hook ends the process
        }
        node.attachments().forEach(log::info);
        Desired active = node.configuration().orElse(desired);

        String proxies = Plural.of(active.proxies().size(), "proxy", "proxies");
        log.info("ready: {}: {}", proxies, ConfigurationSummary.describe(active)); // scripts wait for "ready: "
        request.warnings().forEach(log::warn);
        ConfigurationSummary.warnings(desired).forEach(log::warn);
        stopped.await();
    }

    /**
     * Stops the node. If the node is still starting, this method first waits for the start to finish, because a
     * half-started node cannot be stopped.
     */
    private static void stop(CompletableFuture<Daemon> started, Logger log, Settings.OnStop onStop) {
        try {
            started.get(START_TIMEOUT_SECONDS, TimeUnit.SECONDS).close();
            log.info(
                    onStop == Settings.OnStop.DETACH
                            ? "stopped, and the data path is detached"
                            : "stopped; the data path continues forwarding until 'weir detach'");
        } catch (ExecutionException e) {
            log.debug("stopped before startup completed", e);
        } catch (TimeoutException | InterruptedException e) {
            log.warn("stopped during startup, so the data path may be incomplete; start again, or run 'weir detach'");
        }
    }

    /**
     * Runs the action on every SIGHUP, which would otherwise end the process. The JVM has no public API for signals.
     * This method calls {@code sun.misc} by reflection, to avoid an unsuppressible compiler warning.
     */
    private static void onHangup(Runnable action) {
        try {
            Class<?> signal = Class.forName("sun.misc.Signal");
            Class<?> handler = Class.forName("sun.misc.SignalHandler");
            InvocationHandler handle = (_, _, _) -> { // no need to check the method: only handle() is called
                action.run();
                return 0; // the value is ignored, because SignalHandler.handle returns void
            };
            Object listener =
                    Proxy.newProxyInstance(RunCommand.class.getClassLoader(), new Class<?>[] {handler}, handle);
            signal.getMethod("handle", signal, handler)
                    .invoke(null, signal.getConstructor(String.class).newInstance("HUP"), listener);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException("this Java cannot handle SIGHUP", e);
        }
    }
}
