package io.weir.probe;

import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import javax.net.ssl.SNIHostName;
import javax.net.ssl.SNIServerName;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLParameters;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;

/** TLS for health checks. If {@code :verify-tls} is set, certificates are verified against the JDK's trust store. */
final class Tls {

    private final Optional<SSLContext> custom;
    private @Nullable SSLContext acceptAll;

    /** @param custom a context with the certificates to trust; empty for the JDK's trust store */
    Tls(Optional<SSLContext> custom) {
        this.custom = custom;
    }

    /** Loads the trust store lazily, because that takes 100 ms and most nodes have no TLS check. */
    synchronized SSLContext context(boolean verify) {
        try {
            if (verify) {
                return custom.isPresent() ? custom.get() : SSLContext.getDefault();
            }
            if (acceptAll == null) {
                acceptAll = SSLContext.getInstance("TLS");
                acceptAll.init(null, new TrustManager[] {new AcceptAll()}, null);
            }
            return acceptAll;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("the JDK's trusted certificates cannot be read", e);
        }
    }

    /** Performs the TLS handshake. With {@code :verify-tls}, the certificate must match the host name or address. */
    SSLSocket handshake(Socket socket, Probe probe) throws IOException {
        boolean verify = probe.check().verifyTls();
        String peer = probe.tlsPeer();
        int port = probe.place().port();
        SSLSocket tls = (SSLSocket) context(verify).getSocketFactory().createSocket(socket, peer, port, true);
        SSLParameters parameters = tls.getSSLParameters();
        parameters.setServerNames(serverNames(peer));
        if (verify) {
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
        }
        tls.setSSLParameters(parameters);
        tls.startHandshake();
        return tls;
    }

    /** Returns the SNI name to send. The list is empty for an IP address or a name with an underscore (RFC 6066). */
    private static List<SNIServerName> serverNames(String peer) {
        boolean isName = !peer.contains(":") && !peer.matches("(.*\\.)?[0-9]+");
        return isName && peer.indexOf('_') < 0 ? List.of(new SNIHostName(peer)) : List.of();
    }

    private static final class AcceptAll extends X509ExtendedTrustManager {
        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, Socket socket) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type, SSLEngine engine) {}

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String type) {}

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String type) {}

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
