package io.weir.model;

import java.nio.file.Path;
import java.util.List;
import java.util.Optional;

/**
 * The settings of the admin API.
 *
 * @param bind the address to listen on, which must be a loopback address unless an API key is set
 * @param apiKey the key that callers must send, at least 8 characters
 * @param apiKeyFile a file with the key, instead of {@code apiKey}
 * @param readOnlyKeyFile a file with a key that only allows reading
 * @param tls the certificate and private key; empty for plain HTTP
 * @param allowedOrigins other origins whose web pages may call the API (CORS)
 */
public record AdminApi(
        boolean enabled,
        IpAddress bind,
        int port,
        Optional<String> apiKey,
        Optional<Path> apiKeyFile,
        Optional<Path> readOnlyKeyFile,
        Optional<Tls> tls,
        Optional<List<String>> allowedOrigins) {

    /** The PEM files with the certificate and the private key. */
    public record Tls(Path certificate, Path key) {}

    public static final int MIN_KEY_LENGTH = 8;

    public static final int MAX_KEY_LENGTH = 4096;

    public static final AdminApi DEFAULT = new AdminApi(
            false,
            IpAddress.parse("127.0.0.1"),
            8081,
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty(),
            Optional.empty());

    public AdminApi {
        allowedOrigins = allowedOrigins.map(List::copyOf);
    }

    public boolean hasKey() {
        return apiKey.isPresent() || apiKeyFile.isPresent();
    }

    /** Omits the API key, because settings are written to the log. */
    @Override
    public String toString() {
        return "AdminApi[enabled=" + enabled + ", bind=" + bind + ", port=" + port + ", key=" + hasKey() + ", tls="
                + tls.isPresent() + "]";
    }
}
