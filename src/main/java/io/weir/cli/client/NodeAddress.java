package io.weir.cli.client;

import static io.weir.cli.CommandFailure.refuseIf;

import com.fasterxml.jackson.databind.util.ClassUtil;
import io.weir.admin.HttpError;
import io.weir.admin.HttpError.ErrorView;
import io.weir.cli.CommandFailure;
import io.weir.cli.CommandServices;
import io.weir.cli.ControlCharacters;
import io.weir.cli.ExitCode;
import io.weir.model.AdminApi;
import io.weir.model.IpAddress;
import io.weir.model.KeyFile;
import io.weir.model.NodeLocation;
import io.weir.model.PortRange;
import java.io.IOException;
import java.net.ConnectException;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;
import org.jspecify.annotations.Nullable;

/**
 * The address of a node's admin API, with the credentials for it.
 *
 * @param url the base URL, without a trailing slash
 * @param key the API key, if there is one
 * @param trust the certificates to trust; empty for Java's default trust store
 * @param pinPath the node's pin path, if a configuration file is known
 * @param disabledReason an error message if the configuration file disables the admin API
 * @param isExplicit whether the user gave a URL; if so, commands do not fall back to reading the pinned BPF maps
 */
public record NodeAddress(
        URI url,
        Optional<String> key,
        Optional<SSLContext> trust,
        Optional<Path> pinPath,
        Optional<String> disabledReason,
        boolean isExplicit) {

    /** @param warn receives a warning if the configuration file has errors */
    public static NodeAddress of(NodeOptions options, CommandServices services, Consumer<String> warn) {
        Optional<Path> config = options.config(services);
        Optional<URI> explicit = Optional.ofNullable(options.url)
                .or(() -> services.nonBlankEnv("WEIR_URL"))
                .map(NodeAddress::parse);
        Optional<NodeLocation> file = config.flatMap(path -> locate(path, explicit.isPresent(), services, warn));
        Optional<AdminApi> api = file.map(NodeLocation::adminApi);
        URI url = explicit.orElseGet(() -> url(api.orElse(AdminApi.DEFAULT)));
        // There is no command-line option for the key, because all local users can read command lines.
        Optional<String> key = services.pathOr(options.keyFile, "WEIR_KEY_FILE")
                .map(NodeAddress::read)
                .or(() -> services.nonBlankEnv("WEIR_KEY")
                        .map(text -> key(text.getBytes(StandardCharsets.UTF_8), "WEIR_KEY")))
                .or(() -> api.flatMap(NodeAddress::key));
        Optional<SSLContext> trust = services.pathOr(options.caFile, "WEIR_CA_FILE")
                .map(TrustedCertificates::signedBy)
                .or(() -> api.flatMap(NodeAddress::trust));
        Optional<String> disabledReason = api.filter(settings -> explicit.isEmpty() && !settings.enabled())
                .map(_ -> config.orElseThrow() + " does not enable the admin API: set :admin-api {:enabled true} under"
                        + " :settings, or name a node with --url");
        return new NodeAddress(url, key, trust, file.map(NodeLocation::pinPath), disabledReason, explicit.isPresent());
    }

    public static NodeAddress of(AdminApi api) {
        return new NodeAddress(url(api), key(api), trust(api), Optional.empty(), Optional.empty(), false);
    }

    private static Optional<SSLContext> trust(AdminApi api) {
        return api.tls().map(tls -> TrustedCertificates.pinnedTo(tls.certificate()));
    }

    /**
     * Finds the node that uses this configuration file. If the file is invalid, prints a warning and still tries to
     * find the node.
     *
     * @param isExplicit whether the user gave the node's URL
     * @throws CommandFailure if the file is missing and the node cannot be identified
     */
    public static Optional<NodeLocation> locate(
            Path file, boolean isExplicit, CommandServices services, Consumer<String> warn) {
        try {
            return Optional.of(NodeLocation.of(services.load(file).desired().settings()));
        } catch (CommandFailure invalid) {
            Optional<NodeLocation> found = services.locateDespiteErrors(file);
            // If the configuration file is missing, its path may be mistyped. Fail instead of falling back to the
            // default API address, which could belong to another node.
            if (found.isEmpty() && !isExplicit && Files.notExists(file)) {
                throw invalid;
            }
            int more = invalid.problems().size() - 1;
            warn.accept("warning: "
                    + ControlCharacters.replaceInLines(invalid.mainProblem())
                    + (more > 0 ? " (and " + more + " more: see 'weir check')" : ""));
            return found;
        }
    }

    public static void requirePinPath(
            Path option, @Nullable Path file, CommandServices services, Consumer<String> warn) {
        Optional<NodeLocation> node = file == null ? Optional.empty() : locate(file, false, services, warn);
        if (node.isPresent() && !node.get().pinPath().equals(option.normalize())) {
            throw CommandFailure.usage("one data path at a time: --pin-path " + option
                    + ", or the pin path in the -c file, " + node.get().pinPath());
        }
    }

    private static URI parse(String text) {
        String given = text.replaceFirst("/+$", "");
        try {
            URI url = new URI(given);
            if (url.getUserInfo() != null) {
                throw CommandFailure.usage(
                        "the admin API URL must not contain a user or password: pass the API key with --key-file");
            }
            boolean isHttp = "http".equals(url.getScheme()) || "https".equals(url.getScheme());
            if (isHttp
                    && url.getHost() != null
                    && url.getPort() <= PortRange.MAX_PORT
                    && given.equals(url.getScheme() + "://" + url.getRawAuthority())) {
                return url;
            }
        } catch (URISyntaxException invalid) {
            // Fall through to the usage error below.
        }
        throw CommandFailure.usage("'" + text.replaceFirst("//.*@", "//")
                + "' is not an admin API address: write it as http://127.0.0.1:8081");
    }

    private static URI url(AdminApi api) {
        String loopback = api.bind().family() == IpAddress.Family.V4 ? "127.0.0.1" : "[::1]";
        String host = api.bind().isUnspecified() ? loopback : api.bind().beforePort();
        return URI.create((api.tls().isPresent() ? "https://" : "http://") + host + ":" + api.port());
    }

    private static Optional<String> key(AdminApi api) {
        return api.apiKey()
                .or(() -> Stream.concat(api.apiKeyFile().stream(), api.readOnlyKeyFile().stream())
                        .filter(Files::isReadable)
                        .findFirst()
                        .map(NodeAddress::read));
    }

    private static String read(Path file) {
        String origin = "the key file " + KeyFile.name(file);
        try {
            return key(Files.readAllBytes(file), origin);
        } catch (NoSuchFileException missing) {
            // Omit the caught exception, because it quotes the file name. The user may have entered the secret API key
            // as the file name by mistake.
            throw CommandFailure.usage(origin + " cannot be read: it does not exist; specify another file");
        } catch (IOException unreadable) {
            throw CommandFailure.usage(
                    origin + " cannot be read: " + KeyFile.reason(unreadable) + "; specify another file", unreadable);
        }
    }

    /** Parses an API key. The error message says where the key came from, but never quotes the key. */
    private static String key(byte[] text, String origin) {
        String key = KeyFile.text(text);
        refuseIf(!key.matches("[\\x21-\\x7e]+"), origin + " holds no key: a key is one line without spaces");
        return key;
    }

    CommandFailure toFailure(int status, ErrorView error) {
        String message = error.error().isEmpty() ? "HTTP " + status : error.error();
        String node = "the node at " + url;
        String keyAdvice = (key.isPresent() ? "a different API key" : "an API key")
                + ": pass the key file with --key-file, or the node's configuration with -c";
        return switch (status) {
            case 401 -> new CommandFailure(ExitCode.UNSUPPORTED, node + " requires " + keyAdvice);
            case 403 -> new CommandFailure(ExitCode.UNSUPPORTED, node + " refused the request: " + message);
            case 400, 422 -> new CommandFailure(ExitCode.USAGE, details(message, error.details()));
            default -> CommandFailure.failed(message);
        };
    }

    private static List<String> details(String message, List<HttpError.Detail> details) {
        List<String> lines = new ArrayList<>();
        boolean isSingle = details.size() == 1;
        for (HttpError.Detail detail : details) {
            // The API reports an invalid query parameter as "?name". Remove the "?", which means nothing to CLI users.
            String path = isSingle ? detail.path().replaceFirst("^\\?", "") : detail.path();
            lines.add(isSingle && path.isEmpty() ? detail.message() : path + ": " + detail.message());
        }
        return lines.isEmpty() ? List.of(message) : lines;
    }

    CommandFailure unreachable(String reason, IOException cause) {
        return new CommandFailure(ExitCode.UNREACHABLE, "cannot reach the node at " + url + ": " + reason, cause);
    }

    String reason(IOException failed) {
        return switch (failed) {
            case SocketTimeoutException _ ->
                "it accepted the connection, but did not respond within " + NodeClient.RESPONSE_TIMEOUT.toSeconds()
                        + " s";
            case UnknownHostException _ -> "its host name does not resolve";
            case ConnectException _ ->
                "connection refused; is a node running there with :admin-api {:enabled true}? --url or -c select another node";
            case SSLException _
            when failed.getCause() instanceof CertificateException refused ->
                "its certificate is not trusted ("
                        + ClassUtil.getRootCause(refused).getMessage() + "); "
                        + (isNameMismatch(refused)
                                ? "it must have " + url.getHost() + " as a subjectAltName"
                                : "pass its CA certificate with --ca-file");
            case SSLException _ ->
                "the TLS handshake failed (" + failed.getMessage() + "); an admin API without :tls needs http://";
            default -> failed.getMessage() + "; check that this is an admin API, and use https:// if it has :tls";
        };
    }

    /** For a name mismatch, the JDK throws a plain CertificateException without a cause. */
    private static boolean isNameMismatch(CertificateException refused) {
        return refused.getClass() == CertificateException.class && refused.getCause() == null;
    }

    @Override
    public String toString() {
        return url.toString();
    }
}
