// SPDX-License-Identifier: Apache-2.0
package io.weir.lab;

import io.weir.model.Cidr;
import io.weir.model.Desired;
import io.weir.model.Destination;
import io.weir.model.HealthCheck;
import io.weir.model.IpAddress;
import io.weir.model.Proxy;
import io.weir.model.Target;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Works out which test network an HAProxy or nginx configuration needs. Reads the original file, since the imported
 * version may be incomplete.
 */
final class ImpliedNetwork {

    private static final Pattern HOST_AND_PORT = Pattern.compile("(?:\\w+@)?\\[?([\\w.:-]+?)]?:([0-9]{1,5})");
    private static final Pattern DOMAIN = Pattern.compile("[*.]*([a-z0-9-]+(\\.[a-z0-9-]+)*\\.[a-z][a-z0-9-]*)");

    record AddressPort(IpAddress address, int port) {}

    /** The addresses to assign to the load balancer host: listener addresses, NAT sources and DNS server addresses. */
    final Set<IpAddress> balancerAddresses = new LinkedHashSet<>();

    final Set<IpAddress> nameServers = new LinkedHashSet<>();
    /** The IPv4 address of each host name. Names under {@code .invalid} have none. */
    final Map<String, IpAddress> hosts = new LinkedHashMap<>();
    /** Maps each mock server's address and port to the health checks that it must answer. */
    final Map<AddressPort, List<HealthCheck>> sockets = new LinkedHashMap<>();
    /** The addresses of the test clients. There is one address for each IP prefix in the access rules. */
    final Set<IpAddress> clients = new LinkedHashSet<>();

    final Set<String> serverNames = new LinkedHashSet<>();
    /** The interface on which client traffic arrives. */
    String device = "eth0";

    private final Map<AddressPort, Set<AddressPort>> checkPorts = new LinkedHashMap<>();
    private final List<Set<AddressPort>> pools = new ArrayList<>();
    private final Set<Path> scannedFiles = new HashSet<>();

    ImpliedNetwork(Path file, boolean isNginx, Desired imported) throws IOException {
        scan(file, file, isNginx);
        imported.proxies().forEach(proxy -> add(proxy, imported));
        balancerAddresses.addAll(nameServers);
        balancerAddresses.removeIf(address -> address.isLoopback() || address.isUnspecified());
        clients.removeIf(client -> client.isLoopback()
                || client.isMulticast()
                || client.isLinkLocal()
                || balancerAddresses.contains(client)
                || sockets.keySet().stream().anyMatch(socket -> socket.address().equals(client)));
    }

    private void scan(Path mainFile, Path file, boolean isNginx) throws IOException {
        if (!Files.isRegularFile(file) || !scannedFiles.add(file)) {
            return;
        }
        String text = Files.readString(file, StandardCharsets.ISO_8859_1).replaceAll("#.*|[\"']", "");
        boolean usesSni = Pattern.compile("ssl_sni|ssl_preread").matcher(text).find();
        for (String statement : text.split(isNginx ? "[;{}]" : "\\R")) {
            List<String> words = List.of(statement.strip().split("[\\s,]+"));
            parseStatement(words, isNginx);
            for (int i = 1; i < words.size(); i++) {
                if (words.get(i - 1).matches("include|-f")) {
                    for (Path included : glob(mainFile.resolveSibling(words.get(i)))) {
                        scan(mainFile, included, isNginx);
                    }
                }
            }
            if (usesSni
                    && (isNginx ? words.size() == 2 || words.contains("server_name") : statement.contains("ssl_sni"))) {
                words.stream()
                        .skip(words.getFirst().matches("pid|include|load_module|.*_log") ? words.size() : 0)
                        .map(word -> DOMAIN.matcher(word.toLowerCase(Locale.ROOT)))
                        .filter(Matcher::matches)
                        .forEach(name -> serverNames.add(name.group(1)));
            }
        }
    }

    private static List<Path> glob(Path pattern) throws IOException {
        List<Path> files = new ArrayList<>();
        if (Files.isDirectory(pattern.getParent())) {
            try (DirectoryStream<Path> matches = Files.newDirectoryStream(
                    pattern.getParent(), pattern.getFileName().toString())) {
                matches.forEach(files::add);
            }
        }
        return files;
    }

    private void parseStatement(List<String> words, boolean isNginx) {
        String keyword = words.getFirst();
        switch (keyword) {
            case "bind", "listen", "source", "proxy_bind" -> {
                words.forEach(word -> parseAddress(word).ifPresent(balancerAddresses::add));
                int index = words.indexOf("interface");
                if (index > 0
                        && index + 1 < words.size()
                        && words.get(index + 1).matches("(?!lo$)[\\w.-]{1,15}")) {
                    device = words.get(index + 1);
                }
            }
            case "nameserver", "resolver" ->
                words.forEach(word -> parseAddress(word).ifPresent(nameServers::add));
            case "server", "server-template", "proxy_pass", "dispatch" ->
                words.stream()
                        .flatMap(word -> parseServer(word).stream())
                        .findFirst()
                        .ifPresent(this::addSocket);
            default -> {
                if (words.contains("src") || keyword.matches("allow|deny|[0-9a-f:./]+")) {
                    words.forEach(word -> parseClient(word).ifPresent(clients::add));
                }
                if (isNginx && words.size() == 2 && !keyword.contains("_")) { // an entry of an nginx "map" block
                    parseServer(words.getLast()).ifPresent(this::addSocket);
                }
            }
        }
    }

    private static Optional<IpAddress> parseLiteral(String text) {
        try {
            return Optional.of(IpAddress.parse(text));
        } catch (IllegalArgumentException e) {
            return Optional.empty();
        }
    }

    private static Optional<IpAddress> parseAddress(String word) {
        Matcher parts = HOST_AND_PORT.matcher(word.replaceFirst("-[0-9]+$", ""));
        return (parts.matches() ? parseLiteral(parts.group(1)) : Optional.<IpAddress>empty())
                .or(() -> parseLiteral(word));
    }

    private static Optional<IpAddress> parseClient(String word) {
        return parseLiteral(word)
                .filter(address -> !address.isUnspecified())
                .or(() -> parseLiteral(word.replaceFirst("/[0-9]+$", ""))
                        .filter(network -> !network.isUnspecified())
                        .map(_ -> Cidr.parse(word))
                        .map(prefix -> prefix.equals(Cidr.of(prefix.address()))
                                ? prefix.address()
                                : new IpAddress(
                                        prefix.address().family(),
                                        prefix.address().high(),
                                        prefix.address().low() + 1)));
    }

    private Optional<AddressPort> parseServer(String word) {
        Matcher parts = HOST_AND_PORT.matcher(word);
        return parts.matches()
                ? resolve(parts.group(1)).map(address -> new AddressPort(address, Integer.parseInt(parts.group(2))))
                : Optional.empty();
    }

    private Optional<IpAddress> resolve(String text) {
        String name = text.toLowerCase(Locale.ROOT);
        if (name.endsWith(".invalid")) {
            return Optional.empty();
        }
        return parseLiteral(name.equals("localhost") ? "127.0.0.1" : name)
                .or(() -> Optional.of(hosts.computeIfAbsent(
                        name,
                        _ -> IpAddress.parse("198.19.%d.%d".formatted(hosts.size() / 250, hosts.size() % 250 + 1)))))
                .filter(address -> !address.isUnspecified());
    }

    private List<HealthCheck> addSocket(AddressPort socket) {
        return sockets.computeIfAbsent(socket, _ -> new ArrayList<>());
    }

    private void add(Proxy proxy, Desired imported) {
        balancerAddresses.addAll(proxy.listen().addresses());
        proxy.sniRoutes().forEach(route -> serverNames.add(route.hostname().replace("*.", "")));
        proxy.groups().forEach(group -> {
            Map<Boolean, Set<AddressPort>> byBackup = new LinkedHashMap<>();
            for (Target target : group.targets()) {
                Optional<HealthCheck> check = Optional.of(
                                target.healthCheck().orElse(proxy.healthDefaults(imported.settings())))
                        .filter(healthCheck ->
                                proxy.isChecked(imported.settings()) && healthCheck.type() != HealthCheck.Type.NONE);
                targetSockets(proxy, target).forEach(socket -> {
                    addSocket(socket);
                    check.ifPresent(healthCheck -> addCheck(socket, healthCheck));
                    byBackup.computeIfAbsent(group.options(target).backup(), _ -> new HashSet<>())
                            .add(socket);
                });
            }
            pools.addAll(byBackup.values());
        });
    }

    private void addCheck(AddressPort server, HealthCheck check) {
        AddressPort checked = new AddressPort(server.address(), check.port().orElse(server.port()));
        addSocket(checked).add(check);
        checkPorts.computeIfAbsent(server, _ -> new HashSet<>()).add(checked);
    }

    private Stream<AddressPort> targetSockets(Proxy proxy, Target target) {
        Optional<IpAddress> address = switch (target.destination()) {
            case Destination.Fixed fixed -> Optional.of(fixed.endpoint().address());
            case Destination.Named named -> resolve(named.host());
        };
        List<Integer> ports = target.destination().port() != 0
                ? List.of(target.destination().port())
                : proxy.listen().ports().stream()
                        .flatMap(range -> Stream.of(range.first(), range.last()))
                        .toList();
        return address.stream().flatMap(ip -> ports.stream().map(port -> new AddressPort(ip, port)));
    }

    /** The name that the mock server on this address and port sends in its answers. */
    String name(AddressPort socket) {
        return hosts.entrySet().stream()
                        .filter(host -> host.getValue().equals(socket.address()))
                        .map(Map.Entry::getKey)
                        .findFirst()
                        .orElse(socket.address().beforePort())
                + ":" + socket.port();
    }

    /** Returns all sockets of a server, including those for health checks. */
    Stream<AddressPort> socketsOf(String server) {
        return sockets.keySet().stream()
                .filter(socket -> name(socket).equals(server))
                .flatMap(
                        socket -> Stream.concat(Stream.of(socket), checkPorts.getOrDefault(socket, Set.of()).stream()));
    }

    /**
     * Whether two servers are in the same pool and have the same role (primary or backup). Hash-based balancing may
     * then choose either server.
     */
    boolean areInterchangeable(String server, String other) {
        return pools.stream()
                .anyMatch(pool -> pool.stream().map(this::name).toList().containsAll(List.of(server, other)));
    }

    int largestPoolSize() {
        return pools.stream().mapToInt(Set::size).max().orElse(1);
    }

    /** Returns the time that the slowest health check needs to detect a server that refuses connections. */
    Duration detectionTime() {
        return sockets.values().stream()
                .flatMap(List::stream)
                .map(check -> check.interval()
                        .multipliedBy(check.unhealthyThreshold())
                        .plusSeconds(1))
                .max(Duration::compareTo)
                .orElse(Duration.ZERO);
    }
}
