package io.weir.admin.server;

import io.javalin.Javalin;
import io.javalin.compression.CompressionStrategy;
import io.javalin.config.JavalinConfig;
import io.javalin.util.JavalinException;
import io.weir.admin.HttpError;
import io.weir.admin.HttpListener;
import io.weir.admin.ManagedNode;
import io.weir.admin.openapi.OpenApi;
import io.weir.admin.routes.EventStreams;
import io.weir.admin.routes.Request;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.views.ApiJson;
import io.weir.model.AdminApi;
import jakarta.servlet.DispatcherType;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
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
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The HTTP server of the admin API: its connector, threads, limits and TLS. */
public final class AdminServer implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    /** The size of Jetty's I/O thread pool. Request handlers run in a separate pool. */
    private static final int IO_THREADS = 6;

    private static final int MAX_CONNECTIONS = 256;

    /** The send buffer is small, so that a client that stops reading is detected quickly. */
    private static final int SEND_BUFFER_BYTES = 64 << 10;

    private static final Duration IDLE_TIMEOUT = Duration.ofSeconds(30);

    private static final Duration IDLE_AT_CONNECTION_LIMIT = Duration.ofSeconds(1);

    private final EventStreams events;
    private final Authenticator authenticator;
    private final HttpListener listener;
    private final Optional<SslContextFactory.Server> tls;
    private final Javalin server;
    private final String url;

    private AdminServer(AdminApi settings, ManagedNode node) {
        this.events = new EventStreams(node);
        this.authenticator =
                new Authenticator(Authenticator.Policy.of(settings), node.isLocalAddress(), node.refused());
        this.listener = HttpListener.of(settings);
        this.tls = settings.tls().map(files -> {
            SslContextFactory.Server factory = new SslContextFactory.Server();
            factory.setSslContext(TlsFiles.context(files));
            factory.setSniRequired(false);
            return factory;
        });
        Dispatcher dispatcher = new Dispatcher(tableOf(node, events), authenticator, node);
        this.server = Javalin.create(config -> configure(config, dispatcher));
        try {
            server.start();
        } catch (RuntimeException refused) {
            server.stop();
            throw listener.startFailure(refused);
        }
        this.url = (tls.isPresent() ? "https://" : "http://") + settings.bind().beforePort() + ":" + server.port();
    }

    /** @throws IllegalStateException if a key or TLS file is invalid, or the address cannot be bound */
    public static AdminServer start(AdminApi settings, ManagedNode node) {
        AdminServer admin = new AdminServer(settings, node);
        admin.events.startRecording();
        LOG.info("admin API: {}", admin.url());
        return admin;
    }

    private void configure(JavalinConfig config, Dispatcher dispatcher) {
        FirstRequestLock firstRequest = new FirstRequestLock();
        config.routes.before(context -> {
            firstRequest.markInitialized();
            dispatcher.handle(context);
        });
        config.startup.showJavalinBanner = false;
        config.startup.showOldJavalinVersionWarning = false;
        config.startup.startupWatcherEnabled = false;
        config.http.compressionStrategy = CompressionStrategy.NONE;
        config.http.maxRequestSize = Request.MAX_BODY_BYTES;
        QueuedThreadPool threads = HttpListener.threadPool("weir-admin", IO_THREADS);
        threads.setIdleTimeout((int) IDLE_TIMEOUT.toMillis());
        // Run requests on platform threads; setVirtualThreadsExecutor() accepts any executor. Virtual threads would
        // compete with thousands of health checks for carrier threads.
        threads.setVirtualThreadsExecutor(Executors.newCachedThreadPool(
                Thread.ofPlatform().daemon().name("weir-admin-request").factory()));
        config.jetty.threadPool = threads;
        config.jetty.addConnector(this::connector);
        config.jetty.modifyServletContextHandler(context -> {
            context.getServletHandler().setDecodeAmbiguousURIs(true);
            context.addFilter(firstRequest, "/*", EnumSet.of(DispatcherType.REQUEST));
        });
        config.jetty.modifyServer(server -> HttpListener.configure(server, MAX_CONNECTIONS, AdminServer::onError)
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
        ServerConnector connector = listener.connector(server, http, tls, IDLE_TIMEOUT);
        connector.setAcceptedSendBufferSize(SEND_BUFFER_BYTES);

        return connector;
    }

    /** Handles the errors that Jetty detects before a request reaches the API. */
    private static boolean onError(org.eclipse.jetty.server.Request request, Response response, Callback callback) {
        int status = response.getStatus();
        HttpError refusal = new HttpError(
                status, "http-" + status, "malformed HTTP request; in a path, write % as %25 and a space as %20");
        HttpListener.sendAndClose(response, status, "application/json", ApiJson.bytes(refusal.view()), callback);
        return true;
    }

    /** Preloads the Javalin, Jetty and Jackson classes and the dashboard, which makes {@link #start} much faster. */
    public static void loadClasses() {
        Javalin.create();
        DashboardFile.find("/");
        new Server().destroy();
        ApiJson.bytes(Map.of());
    }

    /** @throws IllegalStateException if a key or TLS file is invalid */
    public static void requireFiles(AdminApi settings) {
        requireKeys(settings);
        requireCertificate(settings);
    }

    public static List<String> fileErrors(AdminApi settings) {
        List<String> errors = new ArrayList<>();
        for (Runnable requirement : List.<Runnable>of(
                () -> requireFullKey(settings),
                () -> settings.readOnlyKeyFile().ifPresent(ApiKeys::read),
                () -> requireKeys(settings),
                () -> requireCertificate(settings))) {
            try {
                requirement.run();
            } catch (IllegalStateException refused) {
                errors.add(String.valueOf(refused.getMessage()));
            }
        }
        return errors.stream().distinct().toList();
    }

    public static void requireFullKey(AdminApi settings) {
        settings.apiKeyFile().ifPresent(ApiKeys::read);
    }

    public static void requireKeys(AdminApi settings) {
        ApiKeys.of(settings);
    }

    public static void requireCertificate(AdminApi settings) {
        settings.tls().ifPresent(TlsFiles::context);
    }

    public static RouteTable tableOf(ManagedNode node, EventStreams events) {
        List<Route> all = new ArrayList<>(RouteTable.of(node, events).routes());
        all.add(Route.get("openapi.json", "This document").returns(Object.class, _ -> OpenApi.of(all, node.version())));
        return new RouteTable(all);
    }

    public String url() {
        return url;
    }

    /**
     * Prepares a reload by reading the new key and TLS files. A reload cannot change the address or turn TLS on or off.
     *
     * @return an action that applies the new keys and certificate
     * @throws IllegalStateException if a file is invalid
     */
    public Runnable prepareReload(AdminApi settings) {
        Authenticator.Policy policy = Authenticator.Policy.of(settings);
        Optional<SSLContext> certificate = settings.tls().map(TlsFiles::context);
        return () -> {
            if (authenticator.update(policy)) {
                events.disconnectAll();
            }
            certificate.ifPresent(this::setCertificate);
        };
    }

    /** Switches to a new TLS certificate. Existing connections keep the old one. */
    private void setCertificate(SSLContext context) {
        tls.ifPresent(factory -> {
            try {
                factory.reload(changed -> changed.setSslContext(context));
            } catch (Exception e) {
                throw new IllegalStateException("the TLS certificate cannot be changed: " + e.getMessage(), e);
            }
        });
    }

    @Override
    public void close() {
        events.close();
        try {
            server.stop();
        } catch (JavalinException timedOut) { // safe to ignore, because the server has stopped despite the exception
            LOG.debug("requests were aborted because the admin API stopped", timedOut);
        }
    }
}
