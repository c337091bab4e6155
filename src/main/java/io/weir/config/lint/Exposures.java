package io.weir.config.lint;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.config.edn.Paths;
import io.weir.linux.files.FileAccess;
import io.weir.model.AccessLog;
import io.weir.model.AdminApi;
import io.weir.model.Cidr;
import io.weir.model.Cluster;
import io.weir.model.ControlPlane;
import io.weir.model.Desired;
import io.weir.model.Endpoint;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * Warns about settings and file permissions that let other users read or control a node. These may be intentional, so
 * they are only warnings. Settings that are always unsafe are reported as errors elsewhere: by
 * {@link io.weir.config.RunConditions}, and by the code that reads key files.
 */
public final class Exposures {

    private static final String ADMIN = "settings.admin-api";

    /** Networks that cannot be reached from the Internet. */
    private static final List<Cidr> PRIVATE = Stream.of(
                    "10.0.0.0/8",
                    "172.16.0.0/12",
                    "192.168.0.0/16",
                    "100.64.0.0/10",
                    "169.254.0.0/16",
                    "fc00::/7",
                    "fe80::/10")
            .map(Cidr::parse)
            .toList();

    private final Desired desired;
    private final ControlPlane settings;
    private final Function<Path, FileAccess> access;
    private final Lines lines;
    private final ConfigFindings findings = new ConfigFindings();

    private Exposures(Desired desired, Function<Path, FileAccess> access, Lines lines) {
        this.desired = desired;
        this.settings = desired.settings().control();
        this.access = access;
        this.lines = lines;
    }

    /**
     * Returns security warnings for a configuration.
     *
     * @param file the configuration file; empty if the configuration was not read from a file
     * @param access a function that reports what other users of this host may do with a file
     */
    public static List<ConfigFinding> in(
            Desired desired, Optional<Path> file, Function<Path, FileAccess> access, Lines lines) {
        Exposures found = new Exposures(desired, access, lines);
        file.ifPresent(found::file);
        found.accessLog(found.settings.accessLog());
        if (found.settings.adminApi().enabled()) {
            found.adminApi(found.settings.adminApi(), file);
        }
        found.metrics(found.settings.metrics());
        desired.settings()
                .commands()
                .forEach((name, words) -> found.warnIfReplaceable("settings.commands", Path.of(words.getFirst())));
        found.cluster(found.settings.cluster());
        return found.findings.errors();
    }

    /** Returns a note if the admin API needs no key. That is allowed, but may surprise the operator. */
    public static Optional<String> note(Desired desired) {
        AdminApi api = desired.settings().control().adminApi();
        return api.enabled() && !needsKey(api)
                ? Optional.of(
                        "every user of this host can call the admin API, see all clients and change what weir does;"
                                + " if some should not, set an :api-key-file under :admin-api")
                : Optional.empty();
    }

    private static boolean needsKey(AdminApi api) {
        return api.hasKey() || api.readOnlyKeyFile().isPresent();
    }

    private void warn(String path, String message) {
        findings.add(path, lines.of(path), message);
    }

    private void file(Path config) {
        access.apply(config)
                .changeable()
                .ifPresent(place -> warn(
                        "",
                        "every user of this host can change this file, and with it what weir does: chmod o-w "
                                + place));
        if (desired.settings().guards().hashSeed().isPresent()
                && access.apply(config).isReadable()) {
            warn(
                    "settings.hash-seed",
                    "every user of this host can read this seed, and with it choose targets: chmod o= " + config);
        }
    }

    private void accessLog(AccessLog log) {
        if (log.enabled() && access.apply(log.path()).isReadable()) {
            warn(
                    "settings.access-log.path",
                    "every user of this host can read the clients' addresses: chmod o= " + log.path());
        }
    }

    private void adminApi(AdminApi api, Optional<Path> file) {
        String bind = Paths.key(ADMIN, "bind");
        if (!needsKey(api) && api.allowedOrigins().orElse(List.of()).contains("*")) {
            warn(
                    Paths.key(ADMIN, "allowed-origins"),
                    "\"*\" lets every web page that is open in a browser on this host read the configuration and state of"
                            + " this node: name the origins that may, or set an :api-key-file");
        }
        if (!api.bind().isLoopback() && api.tls().isEmpty()) {
            warn(
                    bind,
                    "callers of " + api.bind() + " send their key unencrypted: set :tls, or bind to 127.0.0.1 and call"
                            + " through ssh -L");
        }
        if (api.bind().isLoopback() && needsKey(api) && api.tls().isEmpty()) {
            warnIfProxied(api);
        }
        file.filter(config -> api.apiKey().isPresent() && access.apply(config).isReadable())
                .ifPresent(config -> warn(
                        Paths.key(ADMIN, "api-key"),
                        "every user of this host can read this key: chmod o= " + config
                                + ", or write the key into an :api-key-file"));
        api.apiKeyFile().ifPresent(key -> warnIfReplaceable(Paths.key(ADMIN, "api-key-file"), key));
        api.readOnlyKeyFile().ifPresent(key -> warnIfReplaceable(Paths.key(ADMIN, "read-only-key-file"), key));
        api.tls().ifPresent(tls -> {
            String key = Paths.key(ADMIN, "tls.key");
            if (access.apply(tls.key()).isReadable()) {
                warn(key, "every user of this host can read the private key: chmod o= " + tls.key());
            }
            warnIfReplaceable(key, tls.key());
            warnIfReplaceable(Paths.key(ADMIN, "tls.cert"), tls.certificate());
        });
    }

    private void warnIfReplaceable(String path, Path file) {
        access.apply(file)
                .changeable()
                .ifPresent(place -> warn(path, "every user of this host can replace " + file + ": chmod o-w " + place));
    }

    /**
     * Warns if a proxy has the admin API as a target. The proxy's clients can then reach the API, even if the API
     * listens only on a loopback address.
     */
    private void warnIfProxied(AdminApi api) {
        for (int i = 0; i < desired.proxies().size(); i++) {
            Proxy proxy = desired.proxies().get(i);
            if (proxy.fixedEndpoints().anyMatch(target -> isAt(api, proxy, target))) {
                warn(
                        Paths.item("proxies", i),
                        "clients of " + proxy.name() + " reach the admin API, and send their key unencrypted: set :tls"
                                + " under :admin-api, or take that target out");
            }
        }
    }

    private static boolean isAt(AdminApi api, Proxy proxy, Endpoint target) {
        boolean isPort = target.hasPort()
                ? target.port() == api.port()
                : proxy.listen().ports().stream().anyMatch(range -> range.contains(api.port()));
        return isPort && target.address().equals(api.bind());
    }

    /**
     * Warns about metrics on a public address. A private address is assumed to be reachable only by the monitoring
     * system.
     */
    private void metrics(ControlPlane.Metrics metrics) {
        IpAddress bind = metrics.bind();
        boolean isVip = desired.proxies().stream()
                .anyMatch(proxy -> proxy.listen().addresses().contains(bind));
        if (metrics.enabled()
                && !bind.isLoopback()
                && (isVip || PRIVATE.stream().noneMatch(network -> network.contains(bind)))) {
            warn(
                    "settings.metrics.bind",
                    "everyone who reaches " + bind.beforePort() + ":" + metrics.port()
                            + " can read the metrics, which name"
                            + " all targets: bind to an address that only the monitoring reaches");
        }
    }

    private void cluster(Cluster cluster) {
        if (!cluster.enabled()) {
            return;
        }
        String keyring = "settings.cluster.keyring-file";
        cluster.keyringFile().ifPresent(file -> warnIfReplaceable(keyring, file));
        if (cluster.insecure()
                && cluster.keyringFile().isEmpty()
                && !cluster.bindAddress().isLoopback()) {
            warn(
                    "settings.cluster.insecure",
                    "everyone who reaches " + cluster.bindAddress().beforePort() + ":" + cluster.bindPort()
                            + " can join, see all clients and take targets out of service: write a :keyring-file, the same"
                            + " for all nodes");
        }
    }
}
