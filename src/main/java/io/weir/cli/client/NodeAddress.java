package io.weir.cli.client;

import static io.weir.cli.CommandFailure.refuseIf;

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
import java.net.HttpURLConnection;
import java.net.SocketTimeoutException;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.UnknownHostException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLException;

/**
 * The address of a node's admin API, with the credentials for it.
 *
 * @param url the base URL, without a trailing slash
 * @param key the API key, if there is one
 * @param trust the certificates to trust; empty for Java's default trust store
 * @param pinPath the node's pin path, if a configuration file is known
 * @param whyDisabled an error message if the configuration file disables the admin API
 * @param isExplicit whether the user gave a URL; if so, commands do not fall back to reading the pinned BPF maps
 */
public record NodeAddress(
        URI url,
        Optional<String> key,
        Optional<SSLContext> trust,
        Optional<Path> pinPath,
        Optional<String> whyDisabled,
        boolean isExplicit) {

    /**
     * Determines the address from the options, the environment and the configuration file.
     *
     * @param note receives a warning if the configuration file has errors
     * @throws CommandFailure if the URL, the key or a certificate file is invalid
     */
    public static NodeAddress of(NodeOptions options, CommandServices services, Consumer<String> note) {
        Optional<Path> config = options.config(services);
        Optional<URI> named = options.url(services).map(NodeAddress::parse);
        Optional<NodeLocation> file = config.flatMap(path -> locate(path, named.isPresent(), services, note));
        Optional<AdminApi> api = file.map(NodeLocation::adminApi);
        return new NodeAddress(
                named.orElseGet(() -> url(api.orElse(AdminApi.DEFAULT))),
                options.keyFile(services)
                        .map(NodeAddress::read)
                        // There is no command-line option for the key, because all local users can read command lines.
                        .or(() -> services.nonBlank("WEIR_KEY")
                                .map(text -> key(text.getBytes(StandardCharsets.UTF_8), "WEIR_KEY")))
                        .or(() -> api.flatMap(NodeAddress::key)),
                options.caFile(services)
                        .map(TrustedCertificates::signedBy)
                        .or(() -> api.flatMap(AdminApi::tls).map(tls -> TrustedCertificates.only(tls.certificate()))),
                file.map(NodeLocation::pinPath),
                api.filter(settings -> named.isEmpty() && !settings.enabled())
                        .flatMap(_ -> config)
                        .map(path ->
                                path + " does not enable the admin API: set :admin-api {:enabled true} under :settings,"
                                        + " or name a node with --url"),
                named.isPresent());
    }

    /** Returns the address of this host's node from its settings alone, ignoring the environment. */
    public static NodeAddress of(AdminApi api) {
        return new NodeAddress(
                url(api),
                key(api),
                api.tls().map(tls -> TrustedCertificates.only(tls.certificate())),
                Optional.empty(),
                Optional.empty(),
                false);
    }

    /**
     * Finds the node that uses a configuration file. Errors in the file only cause a warning, because operators must
     * still be able to reach the running node.
     *
     * @param isExplicit whether the user also gave a URL
     * @throws CommandFailure if the path is probably mistyped: the file does not exist, no node was started with it,
     *     and no URL was given. Continuing could send the command to the wrong node
     */
    public static Optional<NodeLocation> locate(
            Path file, boolean isExplicit, CommandServices services, Consumer<String> note) {
        try {
            return Optional.of(NodeLocation.of(services.load(file).desired().settings()));
        } catch (CommandFailure wrong) {
            Optional<NodeLocation> found = services.locateDespiteErrors(file);
            if (found.isEmpty() && !isExplicit && Files.notExists(file)) {
                throw wrong;
            }
            int more = wrong.problems().size() - 1;
            note.accept("warning: "
                    + ControlCharacters.replaceInLines(wrong.mainProblem())
                    + (more > 0 ? " (and " + more + " more: see 'weir check')" : ""));
            return found;
        }
    }

    /** Throws {@link CommandFailure} if the configuration file and the option --pin-path name different paths. */
    public static void requirePinPath(
            Path option, Optional<Path> file, CommandServices services, Consumer<String> note) {
        file.flatMap(config -> locate(config, false, services, note))
                .map(NodeLocation::pinPath)
                .filter(configured -> !configured.equals(option.normalize()))
                .ifPresent(configured -> {
                    throw CommandFailure.usage("one data path at a time: --pin-path " + option
                            + ", or the pin path in the -c file, " + configured);
                });
    }

    private static URI parse(String text) {
        String given = text.replaceFirst("/+$", "");
        try {
            URI url = new URI(given);
            if (url.getUserInfo() != null) {
                throw CommandFailure.usage(
                        "the address of an admin API has no user and no password: name the file of the key with --key-file");
            }
            boolean isWeb = "http".equals(url.getScheme()) || "https".equals(url.getScheme());
            if (isWeb
                    && url.getHost() != null
                    && url.getPort() <= PortRange.MAX_PORT
                    && given.equals(url.getScheme() + "://" + url.getRawAuthority())) {
                return url;
            }
        } catch (URISyntaxException wrong) {
            // Fall through to the usage error below.
        }
        throw CommandFailure.usage("'" + text.replaceFirst("//.*@", "//")
                + "' is not an admin API address: write it as http://127.0.0.1:8081");
    }

    private static URI url(AdminApi api) {
        String host = api.bind().isUnspecified()
                ? api.bind().family() == IpAddress.Family.V4 ? "127.0.0.1" : "[::1]"
                : api.bind().beforePort();
        return URI.create((api.tls().isPresent() ? "https://" : "http://") + host + ":" + api.port());
    }

    /**
     * Returns the key from the configuration file, or from the first key file that this user can read. Prefers the
     * full-access key to the read-only one.
     */
    private static Optional<String> key(AdminApi api) {
        return api.apiKey()
                .or(() -> Stream.concat(api.apiKeyFile().stream(), api.readOnlyKeyFile().stream())
                        .filter(Files::isReadable)
                        .findFirst()
                        .map(NodeAddress::read));
    }

    private static String read(Path file) {
        String what = "the key file " + KeyFile.name(file);
        try {
            return key(Files.readAllBytes(file), what);
        } catch (NoSuchFileException missing) {
            // The user may have entered the secret key in place of the file name. So do not attach the original
            // exception, whose message contains that name.
            throw CommandFailure.usage(what + " cannot be read: it does not exist; name another one");
        } catch (IOException unreadable) {
            throw new CommandFailure(
                    ExitCode.USAGE,
                    what + " cannot be read: " + KeyFile.reason(unreadable) + "; name another one",
                    unreadable);
        }
    }

    /** Parses an API key. Errors never quote the secret text; {@code what} tells the user where it came from. */
    private static String key(byte[] text, String what) {
        String key = KeyFile.text(text);
        refuseIf(!key.matches("[\\x21-\\x7e]+"), what + " holds no key: a key is one line without blanks");
        return key;
    }

    /** A TCP handshake timeout. Java's own exception does not distinguish it from a read timeout. */
    private static final class ConnectTimeoutException extends IOException {
        private static final long serialVersionUID = 1L;

        ConnectTimeoutException(SocketTimeoutException cause) {
            super(cause);
        }
    }

    /** Connects. If the handshake times out, the exception lets {@link #unreachable} report that. */
    static HttpURLConnection connected(HttpURLConnection http) throws IOException {
        try {
            http.connect();
            return http;
        } catch (SocketTimeoutException timedOut) {
            throw new ConnectTimeoutException(timedOut);
        }
    }

    CommandFailure unreachable(IOException failed) {
        return new CommandFailure(ExitCode.UNREACHABLE, "cannot reach the node at " + url + ": " + why(failed), failed);
    }

    private String why(IOException failed) {
        return switch (failed) {
            case ConnectTimeoutException _ ->
                "no response within " + NodeClient.CONNECT_TIMEOUT.toSeconds() + " s; is the host up?";
            case SocketTimeoutException _ ->
                "it accepted the connection, but did not respond within " + NodeClient.RESPONSE_TIMEOUT.toSeconds()
                        + " s";
            case UnknownHostException _ -> "its host name does not resolve";
            case ConnectException _ ->
                "connection refused; is a node running there with :admin-api {:enabled true}? --url or -c select another node";
            case SSLException _
            when failed.getCause() instanceof CertificateException refused ->
                "its certificate is not trusted (" + innermost(refused).getMessage() + "); "
                        + (isForAnotherName(refused)
                                ? "it must have " + url.getHost() + " as a subjectAltName"
                                : "pass its CA certificate with --ca-file");
            case SSLException _ ->
                "the TLS handshake failed (" + failed.getMessage() + "); an admin API without :tls needs http://";
            default -> failed.getMessage() + "; check that this is an admin API, and use https:// if it has :tls";
        };
    }

    private static Throwable innermost(Throwable failed) {
        return failed.getCause() == null ? failed : innermost(failed.getCause());
    }

    /** The JDK's host name check throws a plain exception. An untrusted chain gives a subclass, or has a cause. */
    private static boolean isForAnotherName(CertificateException refused) {
        return refused.getClass() == CertificateException.class && refused.getCause() == null;
    }

    @Override
    public String toString() {
        return url.toString();
    }
}
