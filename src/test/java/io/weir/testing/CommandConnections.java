// SPDX-License-Identifier: Apache-2.0
package io.weir.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.Proxy;
import java.net.URI;
import java.net.URL;
import java.net.URLConnection;
import java.net.URLStreamHandler;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Keeps HTTP requests from reaching the wrong node when weir commands run inside the test's JVM.
 *
 * <p>Each node listens on 127.0.0.1 in its own network namespace. The JDK's keep-alive cache ignores namespaces, so it
 * could reuse a connection to another node. This class therefore closes a command's connections when the command ends.
 */
final class CommandConnections {

    private static final InheritableThreadLocal<CommandConnections> CURRENT = new InheritableThreadLocal<>();

    static {
        URLStreamHandler handler = new Handler();
        URL.setURLStreamHandlerFactory(protocol -> protocol.equals("http") ? handler : null);
    }

    private final List<URLConnection> connections = new CopyOnWriteArrayList<>();

    /** Tracks the connections that this thread and its child threads open from now on. */
    void trackCurrentThread() {
        CURRENT.set(this);
    }

    /** Closes the responses that are still being read. */
    void close() {
        for (URLConnection connection : connections) {
            try {
                connection.getInputStream().close();
            } catch (IOException ignored) {
                // The request has failed, so there is no response to close.
            }
        }
    }

    private static final class Handler extends URLStreamHandler {

        /**
         * A dummy URL that gives access to the JDK's default HTTP handler. It must be created before our own handler is
         * installed.
         */
        private final URL original;

        Handler() {
            try {
                original = URI.create("http://localhost/").toURL();
            } catch (IOException impossible) {
                throw new UncheckedIOException(impossible);
            }
        }

        @Override
        protected int getDefaultPort() {
            return original.getDefaultPort();
        }

        @Override
        protected URLConnection openConnection(URL url) throws IOException {
            return track(withOriginalHandler(url).openConnection());
        }

        @Override
        protected URLConnection openConnection(URL url, Proxy proxy) throws IOException {
            return track(withOriginalHandler(url).openConnection(proxy));
        }

        @SuppressWarnings("deprecation") // only this deprecated constructor can copy another URL's protocol handler
        private URL withOriginalHandler(URL url) throws IOException {
            return new URL(original, url.toExternalForm());
        }

        private static URLConnection track(URLConnection connection) {
            CommandConnections tracker = CURRENT.get();
            if (tracker != null) {
                connection.setRequestProperty("Connection", "close");
                tracker.connections.add(connection);
            }
            return connection;
        }
    }
}
