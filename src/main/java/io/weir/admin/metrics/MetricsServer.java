package io.weir.admin.metrics;

import io.weir.admin.HttpListener;
import io.weir.model.ControlPlane;
import java.time.Duration;
import java.util.Optional;
import org.eclipse.jetty.io.Connection;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.thread.QueuedThreadPool;
import org.eclipse.jetty.util.thread.ScheduledExecutorScheduler;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Serves the metrics on their own port, without authentication. Each connection serves one request. */
public final class MetricsServer implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(MetricsServer.class);

    private static final int MAX_CONNECTIONS = 32;

    /** One thread for each scrape in progress, plus Jetty's acceptor and selector threads. Idle threads exit. */
    private static final int THREADS = MAX_CONNECTIONS + 2;

    /** A client must download at least this many bytes every 10 seconds, or the server closes its connection. */
    private static final long MIN_PROGRESS_BYTES = 8 << 20;

    private final Server server;
    private final String url;

    MetricsServer(ControlPlane.Metrics settings, Metrics metrics, Duration timeout) {
        HttpListener listener = HttpListener.of(settings);
        QueuedThreadPool threads = HttpListener.threadPool("weir-metrics", THREADS);
        threads.setReservedThreads(0);
        server = new Server(threads, new ScheduledExecutorScheduler("weir-metrics-timer", true), null);
        HttpListener.configure(server, MAX_CONNECTIONS, MetricsHandler::refuseMalformed);
        server.setHandler(new MetricsHandler(settings.path(), metrics));
        HttpConfiguration http = new HttpConfiguration();
        http.setPersistentConnectionsEnabled(false);
        ServerConnector connector = listener.connector(server, http, Optional.empty(), timeout);
        connector.addBean(new SlowClientCloser(server, timeout));
        server.addConnector(connector);
        try {
            server.start();
        } catch (Exception failed) {
            close();
            throw listener.startFailure(failed);
        }
        url = "http://" + settings.bind().beforePort() + ":" + connector.getLocalPort() + settings.path();
        LOG.info("metrics: {}", url);
    }

    /** Closes a connection after a timeout unless it makes progress, so that slow clients cannot block others. */
    private record SlowClientCloser(Server server, Duration timeout) implements Connection.Listener {

        @Override
        public void onOpened(Connection connection) {
            server.getScheduler().schedule(() -> closeIfSlow(connection, 0), timeout);
        }

        private void closeIfSlow(Connection connection, long sentBefore) {
            long sent = connection.getBytesOut();
            if (sent - sentBefore >= MIN_PROGRESS_BYTES) {
                server.getScheduler().schedule(() -> closeIfSlow(connection, sent), timeout);
            } else {
                connection.getEndPoint().close();
            }
        }
    }

    public static MetricsServer start(ControlPlane.Metrics settings, Metrics metrics) {
        return new MetricsServer(settings, metrics, Duration.ofSeconds(10));
    }

    public String url() {
        return url;
    }

    @Override
    public void close() {
        try {
            server.stop();
        } catch (Exception failed) {
            LOG.warn("the metrics server did not stop cleanly: {}", failed.toString());
        }
    }
}
