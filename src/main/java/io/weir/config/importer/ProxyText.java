// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.config.importer.Import.Effect;
import io.weir.config.schema.Keyword;
import io.weir.model.Cidr;
import io.weir.model.IpAddress;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Formats one proxy compactly: defaults are omitted, and values that all targets share are written once. */
final class ProxyText {

    private static final Set<String> KEY_ORDER = Patterns.keywords(
            "mode encapsulation gue-port source-addresses proxy-protocol algorithm session-persistence");
    /** Weir sets these options per proxy, so all pools of a proxy must agree on them. */
    private static final Set<String> MUST_AGREE = Set.of("mode", "source-addresses", "proxy-protocol", "on-unhealthy");

    private static final Map<Protocol, Set<String>> PROTOCOL_KEYS = Map.of(
            Protocol.TCP, Set.of("connection-timeout-sec", "on-idle"),
            Protocol.UDP, Set.of("udp-timeout-sec", "per-datagram"));

    private static final String INDENT = "\n   ";

    private final Draft.Service service;
    private final Routing routing;
    private final List<Pool> pools;
    private final ImportedListener first;
    private final List<IpAddress> addresses;
    private final List<PortRange> ports;
    private final List<Protocol> protocols;
    private final TargetsText targets;

    ProxyText(Draft.Service service) {
        this.service = service;
        this.routing = service.routing();
        this.pools = routing.pools();
        this.first = service.listeners().getFirst();
        this.addresses = distinct(ImportedListener::address);
        this.ports = distinct(ImportedListener::ports);
        this.protocols = distinct(ImportedListener::protocol);
        this.targets = new TargetsText(pools, ports);
    }

    private <T> List<T> distinct(Function<ImportedListener, T> part) {
        return service.listeners().stream().map(part).distinct().toList();
    }

    String text() {
        Map<String, String> keys = new LinkedHashMap<>();
        keys.put("name", Forms.string(service.name()));
        Map<String, String> options = options();
        String mode = options.getOrDefault("mode", "");
        if (servesLocalClients(mode)) {
            keys.put("local-clients", "true");
        }
        keys.put("listen", listen());
        boolean crossesFamilies = mode.equals(":full-nat") && needsOtherFamily();
        if (crossesFamilies) {
            keys.put("mode", mode);
            keys.put("cross-family", "true");
        }
        keys.putAll(options);
        if (mode.equals(":full-nat")) {
            warnLocalServers();
        }
        keys.put("allow", prefixList("allow", routing.allow()));
        keys.put("deny", prefixList("deny", denied(crossesFamilies)));
        if (routing.needsHello()) {
            keys.put("when-no-name", ":reject");
        }
        if (routing.byName().isEmpty()) {
            keys.remove("hello-timeout-ms");
        }
        // Like the original load balancer, reject connections when no server is available.
        if (targets.isChecked || routing.routes().anyMatch(Optional::isEmpty)) {
            keys.put("when-no-target", ":reject");
        }
        if (targets.isChecked) {
            keys.put("health-check", targets.commonCheck(indentAfter(":health-check ")));
        }
        keys.put("sni-routes", routes("sni-hostname", routing.byName()));
        keys.put("source-routes", routes("source", routing.bySource()));
        keys.put("default-target", targets.of(routing.defaultPool(), indentAfter(":default-target [")));
        keys.values().removeIf(String::isEmpty);
        return Forms.map(keys, INDENT, (key, value) -> ":" + key + (value.startsWith("\n") ? "" : " ") + value);
    }

    /** Whether the proxy should get the option :local-clients, which lets programs on this host connect to it. */
    private boolean servesLocalClients(String mode) {
        if (first.address().isLoopback() || first.device().equals("lo") || mode.equals(":dsr")) {
            return false;
        }
        if (first.isWildcard() && !first.device().isEmpty()) {
            Directive origin = first.origin();
            origin.differs(
                    Effect.LOCAL_CLIENTS,
                    "programs on this host are not served; :local-clients true serves them, but also at 127.0.0.1");
            return false;
        }
        return true;
    }

    /** Whether IPv4/IPv6 translation is needed, e.g. for IPv6 clients and a pool of only IPv4 servers. */
    private boolean needsOtherFamily() {
        Stream<IpAddress> sources = routing.bySource().keySet().stream().map(Cidr::address);
        return Stream.concat(addresses.stream(), sources)
                .map(IpAddress::family)
                .distinct()
                .anyMatch(family -> pools.stream().anyMatch(pool -> !pool.hasServerOf(family)));
    }

    private void warnLocalServers() {
        Set<IpAddress> vips = Set.copyOf(addresses);
        Pool.servers(pools)
                .filter(server -> !server.isNamed())
                // Skip servers that need IPv4/IPv6 translation, because they will still see this host's address.
                .filter(server -> vips.stream().anyMatch(address -> server.mayServe(address.family())))
                .filter(server ->
                        IpAddress.parse(server.host).isLoopback() || vips.contains(IpAddress.parse(server.host)))
                .forEach(
                        server -> server.origin.differs(
                                Effect.CLIENT_ADDRESS,
                                "a server on this host sees the client's address, and no longer one of this host; change its access rules and trusted proxies if they rely on that"));
    }

    private String listen() {
        Map<String, String> keys = new LinkedHashMap<>();
        String device = first.address().isLoopback() ? "lo" : first.device();
        if (!device.isEmpty()) {
            keys.put("interfaces", Forms.strings(List.of(device)));
        }
        if (first.isWildcard()) {
            keys.put("address", ":local");
        } else if (addresses.size() == 1) {
            keys.put("address", Forms.string(first.address().toString()));
        } else {
            keys.put("addresses", Forms.strings(addresses));
        }
        if (ports.size() == 1) {
            keys.put("port", Forms.range(first.ports().toString()));
        } else {
            keys.put("ports", Forms.ranges(ports));
        }
        Stream<String> names = protocols.stream().sorted().map(Keyword::nameOf);
        keys.put("protocols", names.collect(Collectors.joining(" :", "[:", "]")));
        return Forms.map(keys);
    }

    /** Returns the prefixes for :deny, so that Weir refuses the same clients as the imported listener did. */
    private List<Cidr> denied(boolean crossesFamilies) {
        List<Cidr> denied = routing.deny();
        boolean isV4 = first.address().equals(ImportedListener.ANY_V4);
        Cidr otherFamily = new Cidr(isV4 ? ImportedListener.ANY_V6 : ImportedListener.ANY_V4, 0);
        IpAddress.Family family = otherFamily.address().family();
        if (!first.isWildcard()
                || addresses.size() > 1
                || (!crossesFamilies && pools.stream().noneMatch(pool -> pool.mayServe(family)))) {
            return denied;
        }
        // Weir's wildcard serves both IPv4 and IPv6. The original listener served only one, so deny the other.
        List<Cidr> toDeny = (routing.allow().isEmpty() ? List.of(otherFamily) : routing.allow())
                .stream()
                        .filter(prefix -> prefix.address().family() == family && !denied.contains(prefix))
                        .toList();
        if (!toDeny.isEmpty() && !denied.isEmpty() && service.files().containsValue(Set.copyOf(denied))) {
            first.origin()
                    .breaks("Weir also serves this port on the host's " + (isV4 ? "IPv6" : "IPv4")
                            + " addresses; name the :address, or add " + toDeny.getFirst() + " to :deny");
            return denied;
        }
        return Stream.concat(denied.stream(), toDeny.stream()).toList();
    }

    /**
     * Returns the proxy's options. Each imported server pool has its own options, but a Weir proxy has only one set, so
     * the main pool's options are used.
     */
    private Map<String, String> options() {
        Pool primary = routing.defaultPool()
                .filter(pool -> pool.servers.size() > 1)
                .orElseGet(() -> Collections.max(pools, Comparator.comparingInt(pool -> pool.servers.size())));
        Map<String, String> options = new LinkedHashMap<>();
        KEY_ORDER.stream()
                .filter(primary.options::containsKey)
                .forEach(key -> options.put(key, primary.options.get(key)));
        options.putAll(primary.options);
        options.putAll(service.options());
        for (Pool pool : pools) {
            Stream.concat(pool.options.keySet().stream(), primary.options.keySet().stream())
                    .filter(key -> !Objects.equals(pool.options.get(key), primary.options.get(key)))
                    .forEach(key -> reportConflict(pool, key, primary));
        }
        if (!routing.byName().isEmpty() && usesTable(primary)) {
            primary.origin.differs(
                    "with SNI routes a client's server is chosen by a hash, not stored, so some clients move when servers change");
        }
        // Weir keeps a client on one server either with a lookup table or by hashing the client's address. SNI routes
        // support only hashing.
        if (!usesTable(primary) || !routing.byName().isEmpty()) {
            // A proxy's ":session-persistence true" applies only to its default pool, so ignore the other pools.
            boolean usesHash =
                    routing.defaultPool().filter(this::hasPersistence).isPresent();
            options.compute("session-persistence", (_, _) -> usesHash ? "true" : null);
        }
        // As in the original load balancer, session persistence overrides per-datagram balancing.
        if (options.containsKey("session-persistence")) {
            options.remove("per-datagram");
        }
        PROTOCOL_KEYS.forEach((protocol, keys) -> {
            if (!protocols.contains(protocol)) {
                options.keySet().removeAll(keys);
            }
        });
        return options;
    }

    private void reportConflict(Pool pool, String key, Pool primary) {
        String text = "one proxy has one :" + key + ", and uses the value from line " + primary.origin.line.number();
        boolean isPersistence = key.equals("session-persistence");
        if (MUST_AGREE.contains(key)) {
            pool.origin.breaks(text + "; use the same value, or give these servers a listener of their own");
        } else if (pool.servers.size() > 1 && (!isPersistence || usesTable(pool) || usesTable(primary))) {
            pool.origin.differs(text);
        }
    }

    private static boolean usesTable(Pool pool) {
        return pool.options.getOrDefault("session-persistence", "").startsWith("{");
    }

    private boolean hasPersistence(Pool pool) {
        return pool.options.containsKey("session-persistence");
    }

    /** Formats an :allow or :deny list, as a file reference if possible. */
    private String prefixList(String key, List<Cidr> prefixes) {
        if (prefixes.isEmpty()) {
            return "";
        }
        Set<Cidr> expected = Set.copyOf(prefixes);
        for (var file : service.files().entrySet()) {
            if (file.getValue().equals(expected)) {
                return "{:file " + Forms.string(file.getKey().toAbsolutePath().toString()) + "}";
            }
        }
        List<String> texts =
                prefixes.stream().map(prefix -> Forms.string(text(prefix))).toList();
        return Forms.vector(texts, indentAfter(":" + key + " ["));
    }

    private static String text(Object match) {
        return match instanceof Cidr prefix && prefix.equals(Cidr.of(prefix.address()))
                ? prefix.address().toString()
                : match.toString();
    }

    private static String indentAfter(String start) {
        return INDENT + " ".repeat(start.length());
    }

    private String routes(String matchKey, Map<?, Optional<Pool>> routes) {
        List<String> texts = new ArrayList<>();
        routes.forEach((match, pool) -> texts.add("{:" + matchKey + " " + Forms.string(text(match))
                + (pool.filter(this::hasPersistence).isPresent() ? " :session-persistence true" : "")
                + INDENT + "  :targets " + targets.of(pool, indentAfter("  :targets [")) + "}"));
        return texts.isEmpty() ? "" : INDENT + "[" + String.join(INDENT + " ", texts) + "]";
    }
}
