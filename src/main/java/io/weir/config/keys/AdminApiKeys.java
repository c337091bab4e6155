package io.weir.config.keys;

import io.weir.config.schema.Key.Restart;
import io.weir.config.schema.Keys;
import io.weir.config.schema.Kind;
import io.weir.config.schema.Structure;
import io.weir.model.AdminApi;
import io.weir.model.AdminApi.Tls;
import java.util.List;
import java.util.Optional;

final class AdminApiKeys {

    private static final Structure<Tls> TLS = Structure.of("write a map of :cert and :key", keys -> {
        String allowed = "write the path of a PEM file as a string";
        var certificate =
                keys.key("cert", "PEM file of the certificate").required(Kind.path(), allowed, Tls::certificate);
        var key = keys.key("key", "PEM file of its key").required(Kind.path(), allowed, Tls::key);
        return certificate.flatMap(cert -> key.map(secret -> new Tls(cert, secret)));
    });

    static final Structure<AdminApi> STRUCTURE =
            Structure.of("write a map such as {:enabled true}", AdminApi.DEFAULT, AdminApiKeys::read);

    private AdminApiKeys() {}

    private static Optional<AdminApi> read(Keys<AdminApi> keys) {
        // Changing the address or port needs a restart, because it would disconnect the callers. API keys and
        // certificates can change at any time.
        Keys<AdminApi> listener = keys.restart(Restart.YES);
        AdminApi read = new AdminApi(
                listener.key("enabled", "serve the admin API and the dashboard")
                        .optional(Kind.flag(), AdminApi::enabled),
                listener.key("bind", "address to listen on; one that is not loopback needs a key")
                        .optional(Kind.address(), AdminApi::bind),
                listener.key("port", "TCP port").optional(Kind.port(), AdminApi::port),
                keys.key(
                                "api-key",
                                "the API key that callers must send, at least " + AdminApi.MIN_KEY_LENGTH
                                        + " characters")
                        .maybe(Kind.secret("an api-key", AdminApi.MIN_KEY_LENGTH), "none", AdminApi::apiKey),
                keys.key("api-key-file", "a file that holds the API key instead")
                        .maybe(Kind.path(), "none", AdminApi::apiKeyFile),
                keys.key("read-only-key-file", "a file that holds a read-only API key")
                        .maybe(Kind.path(), "none", AdminApi::readOnlyKeyFile),
                listener.key("tls", "").maybe(TLS, "no TLS", AdminApi::tls),
                keys.key("allowed-origins", "`[\"https://example.com\" …]`: origins allowed by CORS, `\"*\"` for all")
                        .maybe(origins(), "its own", AdminApi::allowedOrigins));
        if (keys.has("api-key") && keys.has("api-key-file")) {
            keys.refuse("api-key", "found :api-key-file too; write one of them");
        }
        if (!read.bind().isLoopback() && !keys.has("api-key") && !keys.has("api-key-file")) {
            keys.refuse(
                    "bind",
                    read.bind() + " is reachable by others; without an :api-key or :api-key-file only a loopback"
                            + " address is allowed");
        }
        return Optional.of(read);
    }

    private static Kind<List<String>> origins() {
        return Kind.vectorOf(
                Kind.text("(\\*|https?://\\S+)", "write an origin such as \"https://example.com\", or \"*\""),
                "write a vector of origins");
    }
}
