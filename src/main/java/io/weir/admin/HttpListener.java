package io.weir.admin;

import com.fasterxml.jackson.databind.util.ClassUtil;
import io.weir.model.AdminApi;
import io.weir.model.ControlPlane;
import io.weir.model.IpAddress;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.nio.channels.UnsupportedAddressTypeException;
import java.time.Duration;
import java.util.Optional;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.HttpConfiguration;
import org.eclipse.jetty.server.HttpConnectionFactory;
import org.eclipse.jetty.server.NetworkConnectionLimit;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.server.Server;
import org.eclipse.jetty.server.ServerConnector;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.ssl.SslContextFactory;
import org.eclipse.jetty.util.thread.QueuedThreadPool;

/**
 * The Jetty setup that the admin API and the metrics server share.
 *
 * @param name the listener's name in error messages
 * @param configKey the configuration key that sets its address and port
 */
public record HttpListener(String name, String configKey, IpAddress bind, int port) {

    private static final int MAX_HEADER_BYTES = 8 << 10;
    private static final Duration STOP_TIMEOUT = Duration.ofMillis(500);

    public static HttpListener of(AdminApi settings) {
        return new HttpListener("the admin API", ":admin-api", settings.bind(), settings.port());
    }

    public static HttpListener of(ControlPlane.Metrics settings) {
        return new HttpListener("the metrics server", ":metrics", settings.bind(), settings.port());
    }

    /** Throws the same error as the server's start if the address cannot be bound. Does not accept connections. */
    public void requireBindable() {
        try (SocketChannel socket = SocketChannel.open()) {
            socket.setOption(StandardSocketOptions.SO_REUSEADDR, true)
                    .bind(new InetSocketAddress(bind.toInetAddress(), port));
        } catch (IOException e) {
            throw startFailure(e);
        } catch (UnsupportedAddressTypeException e) {
            throw startFailure(new IOException("this host has no IPv6"));
        }
    }

    public static QueuedThreadPool threadPool(String name, int maxThreads) {
        QueuedThreadPool threads = new QueuedThreadPool(maxThreads, 1);
        threads.setName(name);
        threads.setDaemon(true);
        return threads;
    }

    /** @param errors an error handler to replace Jetty's default error page, which reveals the server software */
    public static NetworkConnectionLimit configure(Server server, int maxConnections, Request.Handler errors) {
        server.setStopTimeout(STOP_TIMEOUT.toMillis());
        server.setErrorHandler(errors);
        NetworkConnectionLimit limit = new NetworkConnectionLimit(maxConnections, server);
        server.addBean(limit);
        return limit;
    }

    public ServerConnector connector(
            Server server, HttpConfiguration http, Optional<SslContextFactory.Server> tls, Duration idleTimeout) {
        http.setSendServerVersion(false);
        http.setRequestHeaderSize(MAX_HEADER_BYTES);
        HttpConnectionFactory plain = new HttpConnectionFactory(http);
        ServerConnector connector = tls.map(factory -> new ServerConnector(server, factory, plain))
                .orElseGet(() -> new ServerConnector(server, 1, 1, plain));
        connector.setHost(bind.toString());
        connector.setPort(port);
        connector.setIdleTimeout(idleTimeout.toMillis());
        return connector;
    }

    public IllegalStateException startFailure(Exception failure) {
        Throwable cause = ClassUtil.getRootCause(failure);
        return new IllegalStateException(
                name + " cannot listen on " + bind.beforePort() + ":" + port + ": " + cause.getMessage()
                        + "; set another :port or :bind under " + configKey,
                failure);
    }

    public static void sendAndClose(Response response, int status, String type, byte[] body, Callback callback) {
        response.setStatus(status);
        response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
        response.getHeaders().put(HttpHeader.CONTENT_LENGTH, body.length);
        // Tell the client that the connection will close. Jetty does not add this header by itself.
        response.getHeaders().put(HttpHeader.CONNECTION, "close");
        response.write(true, ByteBuffer.wrap(body), callback);
    }
}
