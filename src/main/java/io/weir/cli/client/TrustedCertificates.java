package io.weir.cli.client;

import io.weir.cli.CommandFailure;
import io.weir.model.KeyFile;
import io.weir.model.PemFile;
import java.io.IOException;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;
import java.security.cert.CertPathValidatorException;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509ExtendedTrustManager;

final class TrustedCertificates {

    private TrustedCertificates() {}

    /** Returns a TLS context that trusts the CAs in the file. Host names are verified as usual. */
    static SSLContext signedBy(Path file) {
        try {
            KeyStore store = KeyStore.getInstance("PKCS12");
            store.load(null, null);
            for (X509Certificate authority : read(file)) {
                store.setCertificateEntry("authority " + store.size(), authority);
            }
            TrustManagerFactory managers = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
            managers.init(store);
            return context(managers.getTrustManagers());
        } catch (GeneralSecurityException | IOException cause) {
            throw unusable(file, cause);
        }
    }

    /** Trusts exactly one certificate, whatever the host name. Used with the local node's own certificate file. */
    static SSLContext pinnedTo(Path file) {
        try {
            return context(new Pinned(read(file).getFirst()));
        } catch (GeneralSecurityException | IOException cause) {
            throw unusable(file, cause);
        }
    }

    private static SSLContext context(TrustManager... managers) throws GeneralSecurityException {
        SSLContext context = SSLContext.getInstance("TLS");
        context.init(null, managers, null);
        return context;
    }

    private static List<X509Certificate> read(Path file) throws IOException, CertificateException {
        List<X509Certificate> certificates =
                PemFile.of(Files.readAllBytes(file)).certificates();
        if (certificates.isEmpty()) {
            throw new CertificateException("the file has no certificate");
        }
        return certificates;
    }

    private static CommandFailure unusable(Path file, Exception cause) {
        return CommandFailure.usage(
                "the certificates in " + file + " cannot be used: " + KeyFile.reason(cause) + "; specify a PEM file",
                cause);
    }

    /** Accepts exactly one certificate. The TLS handshake proves that the server has its private key. */
    private static final class Pinned extends X509ExtendedTrustManager {

        private final X509Certificate expected;

        Pinned(X509Certificate expected) {
            this.expected = expected;
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            if (!chain[0].equals(expected)) {
                throw new CertificateException(
                        new CertPathValidatorException("it differs from the certificate in the node's configuration"));
            }
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            checkServerTrusted(chain, authType);
        }

        @Override
        public void checkServerTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            checkServerTrusted(chain, authType);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType) throws CertificateException {
            throw new CertificateException("this is not a server");
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, Socket socket)
                throws CertificateException {
            checkClientTrusted(chain, authType);
        }

        @Override
        public void checkClientTrusted(X509Certificate[] chain, String authType, SSLEngine engine)
                throws CertificateException {
            checkClientTrusted(chain, authType);
        }

        @Override
        public X509Certificate[] getAcceptedIssuers() {
            return new X509Certificate[0];
        }
    }
}
