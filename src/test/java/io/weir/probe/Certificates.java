package io.weir.probe;

import io.weir.testing.Run;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;

/** Two TLS contexts: the server context has a self-signed certificate, and the client context trusts it. */
public record Certificates(SSLContext server, SSLContext client) {

    private static final char[] PASSWORD = "password".toCharArray();

    /** @param names the subject alternative names, such as {@code dns:web.example,ip:127.0.0.1} */
    public static Certificates selfSigned(Path directory, String names) throws Exception {
        Path file = directory.resolve("store.p12");
        // Use openssl, because keytool needs seconds to start and to derive its keys from the password.
        Run.shell("""
                openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test \
                -addext subjectAltName=%1$s -keyout '%2$s.key' -out '%2$s.crt'
                openssl pkcs12 -export -name server -iter 1 -passout pass:%3$s -inkey '%2$s.key' -in '%2$s.crt' -out '%2$s'
                """.formatted(names.replace("dns:", "DNS:").replace("ip:", "IP:"), file, new String(PASSWORD)));
        KeyStore store = KeyStore.getInstance("PKCS12");
        try (InputStream in = Files.newInputStream(file)) {
            store.load(in, PASSWORD);
        }
        KeyManagerFactory keys = KeyManagerFactory.getInstance("PKIX");
        keys.init(store, PASSWORD);
        SSLContext server = SSLContext.getInstance("TLS");
        server.init(keys.getKeyManagers(), null, null);

        KeyStore trusted = KeyStore.getInstance("PKCS12");
        trusted.load(null, null);
        trusted.setCertificateEntry("server", store.getCertificate("server"));
        TrustManagerFactory trust = TrustManagerFactory.getInstance("PKIX");
        trust.init(trusted);
        SSLContext client = SSLContext.getInstance("TLS");
        client.init(null, trust.getTrustManagers(), null);
        return new Certificates(server, client);
    }
}
