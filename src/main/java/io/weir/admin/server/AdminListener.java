package io.weir.admin.server;

import io.javalin.Javalin;
import io.javalin.compression.CompressionStrategy;
import io.javalin.config.JavalinConfig;
import io.weir.admin.HttpError;
import io.weir.admin.HttpListener;
import io.weir.admin.routes.Request;
import io.weir.admin.views.ApiJson;
import io.weir.model.AdminApi;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.Executors;
import javax.net.ssl.SSLContext;
import org.eclipse.jetty.http.UriCompliance;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.SecureRequestCustomizer;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/** The Jetty server of the API: connector, threads and limits. */
final class AdminListener {

    /** Threads for socket I/O. Requests run on separate threads. */
    private static final int THREADS = 6;

    private static final int CONNECTIONS = 256;

    /** The send buffer is small, so that a client that stops reading is detected quickly. */
    private static final int SEND_BUFFER = 64 << 10;

    private static final Duration IDLE = Duration.ofSeconds(30);

    private static final Duration IDLE_AT_CONNECTION_LIMIT = Duration.ofSeconds(1);

    private final HttpListener listener;
    private final Optional<SslContextFactory.Server> tls;
    private volatile int port;

    AdminListener(AdminApi settings) {
        this.listener = new HttpListener("the admin API", ":admin-api", settings.bind(), settings.port());
        this.tls = settings.tls().map(files -> {
            SslContextFactory.Server factory = new SslContextFactory.Server();
            factory.setSslContext(TlsFiles.context(files));
            factory.setSniRequired(false);
            return factory;
        });
    }

    void configure(JavalinConfig config) {
        config.startup.showJavalinBanner = false;
        config.startup.showOldJavalinVersionWarning = false;
        config.startup.startupWatcherEnabled = false;
        config.http.compressionStrategy = CompressionStrategy.NONE;
        config.http.maxRequestSize = Request.MAX_BODY;
        QueuedThreadPool threads = HttpListener.threadPool("weir-admin", THREADS);
        threads.setIdleTimeout((int) IDLE.toMillis());
        // Despite the setter's name, run requests on platform threads. Virtual threads would compete with thousands of
        // health checks for carrier threads.
        threads.setVirtualThreadsExecutor(Executors.newCachedThreadPool(
                Thread.ofPlatform().daemon().name("weir-admin-request").factory()));
        config.jetty.threadPool = threads;
        config.jetty.addConnector(this::connector);
        config.jetty.modifyServletContextHandler(
                context -> context.getServletHandler().setDecodeAmbiguousURIs(true));
        config.jetty.modifyServer(server -> HttpListener.configure(server, CONNECTIONS, AdminListener::error)
                .setEndPointIdleTimeout(IDLE_AT_CONNECTION_LIMIT.toMillis()));
    }

    private ServerConnector connector(Server server, HttpConfiguration http) {

        http.setSendDateHeader(true);

        if (tls.isPresent()) {
            // By default, Jetty answers 400 if the request's host name is not in the certificate. Disable that check,
            // because verifying the name is the client's job.
            http.addCustomizer(new SecureRequestCustomizer(false));
        }
        // Allow the following in URL paths, which Jetty rejects by default: encoded slashes (10.0.0.0%2F8), encoded
        // percent signs ([fe80::1%25eth0]:80), and unencoded brackets.
        http.setUriCompliance(UriCompliance.DEFAULT.with(
                "sources have slashes, zones have percent signs, IPv6 targets have brackets",
                UriCompliance.Violation.AMBIGUOUS_PATH_SEPARATOR,
                UriCompliance.Violation.AMBIGUOUS_PATH_ENCODING,
                UriCompliance.Violation.ILLEGAL_PATH_CHARACTERS));
        ServerConnector connector = listener.connector(server, http, tls, IDLE);
        connector.setAcceptedSendBufferSize(SEND_BUFFER);

        return connector;
    }

    /** Handles the errors that Jetty detects before a request reaches the API. */
    private static boolean error(org.eclipse.jetty.server.Request request, Response response, Callback callback) {
        int status = response.getStatus();
        HttpError refusal = new HttpError(
                status, "http-" + status, "malformed HTTP request; in a path, write % as %25 and a space as %20");
        HttpListener.sendAndClose(response, status, "application/json", ApiJson.bytes(refusal.view()), callback);
        return true;
    }

    void start(Javalin server) {
        try {
            server.start();
            port = server.port();
        } catch (RuntimeException refused) {
            server.stop();
            throw listener.startFailure(refused);
        }
    }

    String url() {
        return (tls.isPresent() ? "https://" : "http://") + listener.bind().beforePort() + ":" + port;
    }

    /** Switches to a new TLS certificate. Existing connections keep the old one. */
    void use(SSLContext context) {
        tls.ifPresent(factory -> {
            try {
                factory.reload(changed -> changed.setSslContext(context));
            } catch (Exception e) {
                throw new IllegalStateException("the TLS certificate cannot be changed: " + e.getMessage(), e);
            }
        });
    }
}
