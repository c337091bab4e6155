package io.weir.config.lint;

import io.weir.config.edn.ConfigFinding;
import io.weir.config.edn.ConfigFindings;
import io.weir.config.edn.Edn;
import io.weir.config.edn.Lines;
import io.weir.config.schema.AddressText;
import io.weir.config.schema.Keyword;
import io.weir.model.Announce;
import io.weir.model.CircuitBreaker;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.Encapsulation;
import io.weir.model.Group;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Mode;
import io.weir.model.OnIdle;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.Rules;
import io.weir.model.Settings;
import io.weir.model.Target;
import io.weir.model.TargetOptions;
import io.weir.model.TargetSource;
import io.weir.model.WebOrigin;
import io.weir.model.WhenNoName;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;

/** Finds settings that are valid, but have no effect or probably do not do what the operator intended. */
public final class IneffectiveSettings {

    /** The configuration sections that have no effect without {@code :enabled true}. */
    private static final List<String> OPT_IN_SECTIONS =
            List.of("metrics", "admin-api", "access-log", "cluster", "circuit-breaker");

    private static final String NEVER_RUNS =
            " never runs: write :health-check-enabled true under :settings, or give the proxy a :health-check";

    private static final int SUM_TOLERANCE = 10;

    private static final String NO_HELLO = "does nothing without :sni-routes, because the TLS ClientHello is not read";
    private static final String NO_SOURCE = "does nothing without :mode :full-nat, :hairpin true or a tunnel";

    private final Desired desired;
    private final Settings settings;
    private final Lines lines;
    private final ConfigFindings warnings;

    private IneffectiveSettings(Desired desired, Lines lines) {
        this.desired = desired;
        this.settings = desired.settings();
        this.lines = lines;
        this.warnings = new ConfigFindings(lines);
    }

    /** @param hosts the configured host names, keyed by their paths in the configuration */
    public static List<ConfigFinding> find(Desired desired, Map<String, String> hosts, Lines lines) {
        IneffectiveSettings lint = new IneffectiveSettings(desired, lines);
        lint.checkSections();
        lint.checkHealth();
        lint.forEachProxy(lint::checkHelloKeys);
        lint.forEachProxy(lint::checkSourceKeys);
        lint.checkGlobalSources();
        lint.checkSourceNetworks();
        lint.forEachProxy(lint::checkAddressHook);
        lint.forEachProxy(lint::checkLocalClients);
        lint.forEachProxy(lint::checkPoolKeys);
        lint.checkOrigins();
        lint.checkMetricsPath();
        hosts.forEach(lint::checkHostName);
        return lint.warnings.errors();
    }

    /** SNI routing does not work for QUIC, so warn if a proxy combines SNI routes with UDP. */
    public static Stream<String> quicNotes(Desired desired) {
        return desired.proxies().stream()
                .filter(proxy -> !proxy.sniRoutes().isEmpty()
                        && proxy.listen().protocols().contains(Protocol.UDP))
                .map(proxy -> "proxy '" + proxy.name()
                        + "' also accepts UDP, where no server name is read: QUIC (HTTP/3) goes"
                        + " to its source routes and default target. If they do not serve all names, write"
                        + " :protocols [:tcp] under :listen");
    }

    /** Reports weights that look like percentages but do not add up to 100. */
    public static Stream<String> weightNotes(Desired desired) {
        return desired.proxies().stream()
                .flatMap(proxy -> proxy.groups().flatMap(group -> weightNote(proxy, group)))
                .distinct();
    }

    private static Stream<String> weightNote(Proxy proxy, Group group) {
        List<Target> targets = group.targets();
        // This check looks for percentages that do not add up to 100. Skip groups with :srv or :file entries. The
        // weight of such an entry is not a percentage: it scales the weights of the servers that the entry lists.
        if (targets.size() < 2
                || targets.stream()
                        .anyMatch(
                                target -> TargetSource.of(target.destination()).isPresent())) {
            return Stream.empty();
        }
        List<Integer> weights = targets.stream()
                .filter(target -> !group.options(target).backup())
                .map(Target::weight)
                .toList();
        return Rules.wrongSum(weights).stream()
                .filter(sum -> Math.abs(sum - 100) <= SUM_TOLERANCE
                        && Set.copyOf(weights).size() > 1)
                .mapToObj(sum -> "proxy '" + proxy.name() + "' has the weights " + weights + ", which sum to " + sum
                        + ": weights are relative. If they are meant as percentages, correct one");
    }

    private void forEachProxy(BiConsumer<String, Proxy> check) {
        for (int i = 0; i < desired.proxies().size(); i++) {
            check.accept("proxies[" + i + "]", desired.proxies().get(i));
        }
    }

    private void checkPoolKeys(String path, Proxy proxy) {
        boolean hasTcp = proxy.listen().protocols().contains(Protocol.TCP);
        if (proxy.groups().noneMatch(IneffectiveSettings::hasBackup)) {
            // These settings have no effect without backup targets. But do not warn if the proxy uses SRV records,
            // whose priorities can also define backups.
            if (proxy.names()
                    .flatMap(name -> TargetSource.of(name).stream())
                    .noneMatch(source -> source.kind() == TargetSource.Kind.SRV)) {
                unused(path, "without a target with :backup true", "min-targets", "use-backups", "failback");
            }
        } else if (!proxy.isChecked(settings)) {
            warnings.add(path, "its backups never take over without health checks: give it a :health-check");
        }
        if (!hasTcp) {
            unused(path, "in a proxy that does not listen on TCP", "retries", "on-unhealthy", "connection-timeout-sec");
        }
        if (!proxy.listen().protocols().contains(Protocol.UDP)) {
            unused(path, "in a proxy that does not listen on UDP", "udp-timeout-sec");
        }
        if (!proxy.isChecked(settings)) {
            unused(path, "without a :health-check", "notify");
        } else if (!hasTcp && proxy.targets().anyMatch(target -> isOwnPortCheckedByTcp(target, proxy))) {
            warnings.add(
                    path,
                    "accepts only UDP, but its targets are checked by TCP on the same port: write :health-check {:type :udp}, :dns or :ping, or a :port that accepts TCP");
        }
    }

    private boolean isOwnPortCheckedByTcp(Target target, Proxy proxy) {
        HealthCheck check = target.healthCheck().orElse(proxy.healthDefaults(settings));
        boolean usesUdp = check.type() == HealthCheck.Type.UDP || check.type() == HealthCheck.Type.DNS;
        return check.needsPort() && !usesUdp && check.port().isEmpty();
    }

    private static boolean hasBackup(Group group) {
        return !group.options().isEmpty() && group.options().values().stream().anyMatch(TargetOptions::backup);
    }

    private void unused(String proxy, String when, String... keys) {
        if (lines.at(proxy) instanceof Edn.Table table) {
            for (String key : keys) {
                if (table.find(key).filter(value -> !(value instanceof Edn.Nil)).isPresent()) {
                    warnings.add(proxy + "." + key, "does nothing " + when);
                }
            }
        }
    }

    private void checkSections() {
        OPT_IN_SECTIONS.forEach(name -> checkSection("settings." + name));
        if (!settings.control().circuitBreaker().orElse(CircuitBreaker.DEFAULT).enabled()) {
            forEachProxy((path, proxy) -> {
                if (proxy.circuitBreaker().isPresent()) {
                    checkSection(path + ".circuit-breaker");
                }
            });
        }
    }

    /** Warns if a section has settings but no :enabled key. An explicit {@code :enabled false} causes no warning. */
    private void checkSection(String path) {
        if (lines.at(path) instanceof Edn.Table table
                && !table.entries().isEmpty()
                && table.find("enabled").isEmpty()) {
            warnings.add(path, "does nothing without :enabled true");
        }
    }

    private void checkHelloKeys(String path, Proxy proxy) {
        if (proxy.sniRoutes().isEmpty()) {
            proxy.option(ProxyOption.HELLO_TIMEOUT).ifPresent(_ -> warnings.add(path + ".hello-timeout-ms", NO_HELLO));
            if (proxy.option(ProxyOption.WHEN_NO_NAME) == WhenNoName.REJECT) {
                warnings.add(path + ".when-no-name", NO_HELLO);
            }
        }
    }

    private void checkLocalClients(String path, Proxy proxy) {
        boolean hasKey = proxy.option(ProxyOption.LOCAL_CLIENTS);
        boolean servesLoopback = proxy.listen().addresses().stream().anyMatch(IpAddress::isLoopback)
                || (hasKey && proxy.listen().address().isEmpty());
        if (servesLoopback
                && proxy.option(ProxyOption.MODE) == Mode.NAT
                && !proxy.translatesSource()
                && !proxy.targets().allMatch(IneffectiveSettings::isLoopback)) {
            warnings.add(
                    path + (hasKey ? ".local-clients" : ".listen"),
                    "with :mode :nat, clients of 127.0.0.1 and ::1 reach only targets on a loopback address: write :hairpin true");
        }
    }

    private static boolean isLoopback(Target target) {
        return target.destination() instanceof Destination.Fixed fixed
                && fixed.endpoint().address().isLoopback();
    }

    private void checkSourceKeys(String path, Proxy proxy) {
        if (!proxy.translatesSource()
                && !proxy.hasTunnel()
                && proxy.option(ProxyOption.SOURCE_ADDRESSES).isPresent()) {
            warnings.add(path + ".source-addresses", NO_SOURCE);
        }
        List<IpAddress> sources = proxy.option(ProxyOption.SOURCE_ADDRESSES).orElse(List.of());
        if (proxy.crossesFamilies()
                && !sources.isEmpty()
                && sources.stream().noneMatch(source -> hasTargetsOf(source.family(), proxy))) {
            warnings.add(path + ".source-addresses", "does nothing without an address of the targets' family");
        }
        if (proxy.directReturn().isEmpty() && proxy.option(ProxyOption.ENCAPSULATION) != Encapsulation.NONE) {
            warnings.add(path + ".encapsulation", "does nothing without :mode :dsr");
        }
        if (proxy.option(ProxyOption.ENCAPSULATION) != Encapsulation.GUE
                && !proxy.option(ProxyOption.GUE_PORT).equals(ProxyOption.GUE_PORT.defaultValue())) {
            warnings.add(path + ".gue-port", "does nothing without :encapsulation :gue");
        }
        if (proxy.option(ProxyOption.ANNOUNCE) != Announce.ALWAYS
                && !(settings.bgp().enabled() && proxy.listen().address().isPresent())) {
            warnings.add(
                    path + ".announce",
                    "does nothing without the listener's :address and :bgp {:enabled true} in the settings");
        }
        if (proxy.option(ProxyOption.ON_IDLE) == OnIdle.RESET
                && !proxy.listen().protocols().contains(Protocol.TCP)) {
            warnings.add(path + ".on-idle", "does nothing without TCP; UDP flows end after :udp-timeout-sec");
        }
        if (proxy.option(ProxyOption.HAIRPIN) && proxy.directReturn().isPresent()) {
            warnings.add(path + ".hairpin", "does nothing in :mode :dsr, where targets answer all clients directly");
        }
        if (proxy.option(ProxyOption.HAIRPIN) && proxy.option(ProxyOption.MODE) == Mode.FULL_NAT) {
            warnings.add(path + ".hairpin", "does nothing in :mode :full-nat, where all clients get a source address");
        }
    }

    private static boolean hasTargetsOf(IpAddress.Family family, Proxy proxy) {
        return proxy.groups().anyMatch(group -> Rules.mayServe(group, family));
    }

    private void checkGlobalSources() {
        if (!settings.sourceAddresses().isEmpty()
                && !proxiesAreInRevisions()
                && desired.proxies().stream().noneMatch(Proxy::translatesSource)) {
            warnings.add("settings.source-addresses", NO_SOURCE);
        }
    }

    /** Whether this file has no proxies because the node gets them from its cluster. */
    private boolean proxiesAreInRevisions() {
        return settings.revisions() && desired.proxies().isEmpty();
    }

    private void checkSourceNetworks() {
        if (settings.sourceNetworks().isEmpty()) {
            return;
        }
        if (!settings.bgp().enabled()) {
            warnings.add("settings.source-networks", "does nothing without :bgp {:enabled true}");
        } else if (!desired.proxies().isEmpty() && desired.proxies().stream().noneMatch(Proxy::translatesSource)) {
            warnings.add("settings.source-networks", "does nothing without :mode :full-nat or :hairpin true");
        }
    }

    private void checkAddressHook(String path, Proxy proxy) {
        if (settings.addressHook().isPresent() && proxy.listen().addresses().isEmpty()) {
            warnings.add(path + ".listen", "has no VIP for :address-hook to move: write its :address");
        }
    }

    private void checkOrigins() {
        List<String> origins = settings.control().adminApi().allowedOrigins().orElse(List.of());
        for (int i = 0; i < origins.size(); i++) {
            if (!origins.get(i).equals("*")
                    && WebOrigin.canonical(origins.get(i)).isEmpty()) {
                warnings.add(
                        "settings.admin-api.allowed-origins[" + i + "]",
                        "is not a valid origin: write the scheme, one host and its port alone, as in \"https://example.com:8443\"");
            }
        }
    }

    /** Warns about a metrics path that can never match, because request paths are decoded and normalised first. */
    private void checkMetricsPath() {
        if (settings.control().metrics().path().matches(".*([?#;]|%\\p{XDigit}{2}|//|/\\.\\.?(/|$)).*")) {
            warnings.add("settings.metrics.path", "matches no request: write a plain path, as in \"/metrics\"");
        }
    }

    private void checkHealth() {
        if (!settings.control().health().enabled()
                && !lines.has("settings.health-check-enabled") // do not warn if checks are explicitly off
                && !proxiesAreInRevisions()
                && desired.proxies().stream().noneMatch(proxy -> proxy.isChecked(settings))
                && lines.at("settings.health-check-defaults") instanceof Edn.Table) {
            warnings.add("settings.health-check-defaults", "the default check" + NEVER_RUNS);
        }
        forEachProxy((path, proxy) -> {
            proxy.option(ProxyOption.HEALTH_CHECK)
                    .ifPresent(check -> warnOfHttpOnlyKeys(path + ".health-check", check.type()));
            // Finding targets in the configuration text is slow, so skip the proxy if no target has its own health
            // check.
            if (proxy.targets().anyMatch(target -> target.healthCheck().isPresent())) {
                lines.forEachGroup(path, proxy, (keyPath, group) -> checkHealth(keyPath, proxy, group));
            }
        });
    }

    private void checkHealth(String path, Proxy proxy, Group group) {
        boolean isVector = lines.at(path) instanceof Edn.Vector;
        for (int i = 0; i < group.targets().size(); i++) {
            Optional<HealthCheck> check = group.targets().get(i).healthCheck();
            String keyPath = path + (isVector ? "[" + i + "]" : "") + ".health-check";
            if (check.isPresent() && !proxy.isChecked(settings) && check.get().type() != HealthCheck.Type.NONE) {
                warnings.add(keyPath, "this check" + NEVER_RUNS);
                return; // warn once per group, because its targets usually have the same check
            }
            check.ifPresent(value -> warnOfHttpOnlyKeys(keyPath, value.type()));
        }
    }

    private void warnOfHttpOnlyKeys(String check, HealthCheck.Type type) {
        if (type == HealthCheck.Type.HTTP || type == HealthCheck.Type.HTTPS || type == HealthCheck.Type.NONE) {
            return;
        }
        for (String key : List.of("path", "expected-codes")) {
            if (lines.has(check + "." + key)) {
                warnings.add(
                        check + "." + key,
                        "a check of :type :" + Keyword.nameOf(type) + " does not use this key: write :type :http");
            }
        }
    }

    private void checkHostName(String path, String host) {
        if (AddressText.isMistyped(host)) {
            warnings.add(path, host + " is treated as a host name; if an address is meant, correct it");
        }
    }
}
