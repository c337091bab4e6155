package io.weir.admin.server;

import io.javalin.Javalin;
import io.javalin.util.JavalinException;
import io.weir.admin.ManagedNode;
import io.weir.admin.openapi.OpenApi;
import io.weir.admin.routes.EventStreams;
import io.weir.admin.routes.Route;
import io.weir.admin.routes.RouteTable;
import io.weir.admin.views.ApiJson;
import io.weir.model.AdminApi;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import javax.net.ssl.SSLContext;
import org.eclipse.jetty.server.Server;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

public final class AdminServer implements AutoCloseable {

    private static final Logger LOG = LoggerFactory.getLogger(AdminServer.class);

    private final EventStreams events;
    private final Authenticator authenticator;
    private final AdminListener listener;
    private final Javalin server;

    private AdminServer(AdminApi settings, ManagedNode node) {
        this.events = new EventStreams(node);
        this.authenticator = new Authenticator(Authenticator.Terms.of(settings), node.isOwn(), node.refused());
        this.listener = new AdminListener(settings);
        Dispatcher dispatcher = new Dispatcher(tableOf(node, events), authenticator, node);
        this.server = Javalin.create(config -> {
            listener.configure(config);
            config.routes.before(dispatcher::handle);
        });
    }

    /** @throws IllegalStateException if a key or TLS file is invalid, or the address cannot be bound */
    public static AdminServer start(AdminApi settings, ManagedNode node) {
        AdminServer admin = new AdminServer(settings, node);
        admin.listener.start(admin.server);
        admin.events.startRecording();
        LOG.info("admin API: {}", admin.url());
        return admin;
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

    public static List<String> refusedFiles(AdminApi settings) {
        List<String> found = new ArrayList<>();
        for (Runnable requirement : List.<Runnable>of(
                () -> settings.apiKeyFile().ifPresent(ApiKeys::read),
                () -> settings.readOnlyKeyFile().ifPresent(ApiKeys::read),
                () -> requireKeys(settings),
                () -> requireCertificate(settings))) {
            try {
                requirement.run();
            } catch (IllegalStateException refused) {
                found.add(String.valueOf(refused.getMessage()));
            }
        }
        return found.stream().distinct().toList();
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
        return listener.url();
    }

    /**
     * Prepares a reload by reading the new key and TLS files. A reload cannot change the address or turn TLS on or off.
     *
     * @return an action that applies the new keys and certificate
     * @throws IllegalStateException if a file is invalid
     */
    public Runnable prepare(AdminApi other) {
        Authenticator.Terms terms = Authenticator.Terms.of(other);
        Optional<SSLContext> certificate = other.tls().map(TlsFiles::context);
        return () -> {
            if (authenticator.use(terms)) {
                events.disconnectAll();
            }
            certificate.ifPresent(listener::use);
        };
    }

    @Override
    public void close() {
        events.close();
        try {
            server.stop();
        } catch (JavalinException late) { // safe to ignore, because the server has stopped despite the exception
            LOG.debug("requests were aborted because the admin API stopped", late);
        }
    }
}
