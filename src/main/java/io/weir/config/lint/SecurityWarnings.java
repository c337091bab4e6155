package io.weir.config.lint;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Lines;
import io.weir.linux.files.FileAccess;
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
 * Warns about settings and file permissions that let other users read or control a node. These are not errors, because
 * they may be intentional. Settings that are always unsafe are rejected by {@link io.weir.config.RunConditions} and by
 * the code that reads key files.
 */
public final class SecurityWarnings {

    private static final String ADMIN = "settings.admin-api";

    private static final List<Cidr> PRIVATE_NETWORKS = Stream.of(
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
    private final Function<Path, FileAccess> access;
    private final ConfigFindings warnings;

    private SecurityWarnings(Desired desired, Function<Path, FileAccess> access, Lines lines) {
        this.desired = desired;
        this.access = access;
        this.warnings = new ConfigFindings(lines);
    }

    public static List<ConfigFinding> find(
            Desired desired, Optional<Path> file, Function<Path, FileAccess> access, Lines lines) {
        SecurityWarnings lint = new SecurityWarnings(desired, access, lines);
        ControlPlane control = desired.settings().control();
        file.ifPresent(lint::checkFile);
        if (control.accessLog().enabled()) {
            lint.warnIfReadable("settings.access-log.path", control.accessLog().path(), "the clients' addresses", "");
        }
        if (control.adminApi().enabled()) {
            lint.checkAdminApi(control.adminApi(), file);
        }
        lint.checkMetrics(control.metrics());
        desired.settings()
                .commands()
                .forEach((name, words) -> lint.warnIfReplaceable("settings.commands", Path.of(words.getFirst())));
        lint.checkCluster(control.cluster());
        return lint.warnings.errors();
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

    private void checkFile(Path config) {
        String problem = "every user of this host can change this file, and so control weir";
        access.apply(config).writableVia().ifPresent(entry -> warnings.add("", problem + ": chmod o-w " + entry));
        if (desired.settings().guards().hashSeed().isPresent()) {
            warnIfReadable("settings.hash-seed", config, "this seed, and use it to predict target selection", "");
        }
    }

    private void warnIfReadable(String path, Path file, String content, String alternative) {
        if (access.apply(file).isReadable()) {
            warnings.add(path, "every user of this host can read " + content + ": chmod o= " + file + alternative);
        }
    }

    private void checkAdminApi(AdminApi api, Optional<Path> file) {
        if (!needsKey(api) && api.allowedOrigins().orElse(List.of()).contains("*")) {
            warnings.add(
                    ADMIN + ".allowed-origins",
                    "\"*\" lets every web page that is open in a browser on this host read the configuration and state of"
                            + " this node: name the origins that may, or set an :api-key-file");
        }
        if (!api.bind().isLoopback() && api.tls().isEmpty()) {
            warnings.add(
                    ADMIN + ".bind",
                    "callers of " + api.bind() + " send their key unencrypted: set :tls, or bind to 127.0.0.1 and call"
                            + " through ssh -L");
        }
        if (api.bind().isLoopback() && needsKey(api) && api.tls().isEmpty()) {
            warnIfProxied(api);
        }
        if (file.isPresent() && api.apiKey().isPresent()) {
            warnIfReadable(ADMIN + ".api-key", file.get(), "this key", ", or write the key into an :api-key-file");
        }
        api.apiKeyFile().ifPresent(key -> warnIfReplaceable(ADMIN + ".api-key-file", key));
        api.readOnlyKeyFile().ifPresent(key -> warnIfReplaceable(ADMIN + ".read-only-key-file", key));
        api.tls().ifPresent(tls -> {
            warnIfReadable(ADMIN + ".tls.key", tls.key(), "the private key", "");
            warnIfReplaceable(ADMIN + ".tls.key", tls.key());
            warnIfReplaceable(ADMIN + ".tls.cert", tls.certificate());
        });
    }

    private void warnIfReplaceable(String path, Path file) {
        access.apply(file)
                .writableVia()
                .ifPresent(entry ->
                        warnings.add(path, "every user of this host can replace " + file + ": chmod o-w " + entry));
    }

    /** Warns if a proxy forwards to the admin API, which exposes the API even if it listens only on loopback. */
    private void warnIfProxied(AdminApi api) {
        for (int i = 0; i < desired.proxies().size(); i++) {
            Proxy proxy = desired.proxies().get(i);
            if (proxy.fixedEndpoints().anyMatch(target -> isAdminApi(api, proxy, target))) {
                warnings.add(
                        "proxies[" + i + "]",
                        "clients of " + proxy.name() + " reach the admin API, and send their key unencrypted: set :tls"
                                + " under :admin-api, or take that target out");
            }
        }
    }

    private static boolean isAdminApi(AdminApi api, Proxy proxy, Endpoint target) {
        boolean samePort = target.hasPort()
                ? target.port() == api.port()
                : proxy.listen().ports().stream().anyMatch(range -> range.contains(api.port()));
        return samePort && target.address().equals(api.bind());
    }

    /** Warns if the metrics are served on a public address or a VIP. Other addresses are assumed to be internal. */
    private void checkMetrics(ControlPlane.Metrics metrics) {
        IpAddress bind = metrics.bind();
        boolean isVip = desired.proxies().stream()
                .anyMatch(proxy -> proxy.listen().addresses().contains(bind));
        if (metrics.enabled()
                && !bind.isLoopback()
                && (isVip || PRIVATE_NETWORKS.stream().noneMatch(network -> network.contains(bind)))) {
            warnings.add(
                    "settings.metrics.bind",
                    "everyone who reaches " + bind.beforePort() + ":" + metrics.port()
                            + " can read the metrics, which name all targets: bind to an address that only the monitoring reaches");
        }
    }

    private void checkCluster(Cluster cluster) {
        if (!cluster.enabled()) {
            return;
        }
        cluster.keyringFile().ifPresent(file -> warnIfReplaceable("settings.cluster.keyring-file", file));
        if (cluster.insecure()
                && cluster.keyringFile().isEmpty()
                && !cluster.bindAddress().isLoopback()) {
            warnings.add(
                    "settings.cluster.insecure",
                    "everyone who reaches " + cluster.bindAddress().beforePort() + ":" + cluster.bindPort()
                            + " can join, see all clients and take targets out of service: write a :keyring-file, the same"
                            + " for all nodes");
        }
    }
}
