package io.weir.admin.metrics;

import io.weir.model.ControlPlane;
import java.time.Duration;
import org.eclipse.jetty.io.Connection;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.thread.QueuedThreadPool;
import org.eclipse.jetty.util.thread.ScheduledExecutorScheduler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Serves the metrics on their own port, without authentication. Each connection serves one request and is closed after a few
 * seconds.
 */
public final class MetricsServer implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(MetricsServer.class);

    private static final int CONNECTIONS = 32;

    /** One for each scrape that is being sent, and two for the sockets. Idle threads end. */
    private static final int THREADS = CONNECTIONS + 2;

    /** A connection that is sent this much within its time gets the time again. */
    private static final long PROGRESS_BYTES = 8 << 20;

    private static final int HEADER_BYTES = 8 << 10;
    private static final Duration STOP = Duration.ofMillis(500);

    private final ControlPlane.Metrics settings;
    private final Server server;
    private final ServerConnector connector;

    private MetricsServer(ControlPlane.Metrics settings, Metrics metrics, Duration patience) {
        this.settings = settings;
        QueuedThreadPool threads = new QueuedThreadPool(THREADS, 1);
        threads.setName("weir-metrics");
        threads.setDaemon(true);
        threads.setReservedThreads(0);
        this.server = new Server(threads, new ScheduledExecutorScheduler("weir-metrics-timer", true), null);
        server.setStopTimeout(STOP.toMillis());
        server.setErrorHandler(MetricsPage::refused);
        server.setHandler(new MetricsPage(settings.path(), metrics));
        server.addBean(new NetworkConnectionLimit(CONNECTIONS, server));
        this.connector = connector(server, settings, patience);
        server.addConnector(connector);
    }

    private static ServerConnector connector(Server server, ControlPlane.Metrics settings, Duration patience) {
        HttpConfiguration http = new HttpConfiguration();
        http.setSendServerVersion(false);
        http.setRequestHeaderSize(HEADER_BYTES);
        http.setPersistentConnectionsEnabled(false);
        ServerConnector connector = new ServerConnector(server, 1, 1, new HttpConnectionFactory(http));
        connector.setHost(settings.bind().toString());
        connector.setPort(settings.port());
        connector.setIdleTimeout(patience.toMillis());
        connector.addBean(new Lifetime(server, patience));
        return connector;
    }

    /**
     * Closes each connection after a fixed time, unless a large page is well on its way. Otherwise clients that send or read very
     * slowly could occupy all connections.
     */
    private record Lifetime(Server server, Duration patience) implements Connection.Listener {

        @Override
        public void onOpened(Connection connection) {
            watch(connection, 0);
        }

        private void watch(Connection connection, long sentBefore) {
            server.getScheduler().schedule(() -> closeIfSlow(connection, sentBefore), patience);
        }

        private void closeIfSlow(Connection connection, long sentBefore) {
            long sent = connection.getBytesOut();
            if (sent - sentBefore >= PROGRESS_BYTES) {
                watch(connection, sent);
            } else {
                connection.getEndPoint().close();
            }
        }
    }

    /**
     * Starts to listen.
     *
     * @throws IllegalStateException if the port cannot be opened on this address
     */
    public static MetricsServer start(ControlPlane.Metrics settings, Metrics metrics) {
        return start(settings, metrics, Duration.ofSeconds(10));
    }

    /** @param patience after which a connection is closed */
    static MetricsServer start(ControlPlane.Metrics settings, Metrics metrics, Duration patience) {
        MetricsServer started = new MetricsServer(settings, metrics, patience);
        try {
            started.server.start();
        } catch (Exception refused) {
            started.close();
            throw new IllegalStateException(
                    "the metrics cannot be listened for on " + settings.bind().beforePort() + ":" + settings.port()
                            + ": " + reason(refused) + "; set another :port or :bind under :metrics",
                    refused);
        }
        LOG.info("metrics: {}", started.url());
        return started;
    }

    /** The message of the innermost cause, which comes from the operating system. */
    private static String reason(Throwable refused) {
        Throwable cause = refused;
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        return String.valueOf(cause.getMessage());
    }

    /** The URL of the metrics. */
    public String url() {
        return "http://" + settings.bind().beforePort() + ":" + connector.getLocalPort() + settings.path();
    }

    @Override
    public void close() {
        try {
            server.stop();
        } catch (Exception failed) {
            LOG.warn("the port of the metrics was not closed in order: {}", failed.toString());
        }
    }
}
