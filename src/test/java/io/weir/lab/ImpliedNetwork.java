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
 * The addresses, servers and clients that an HAProxy or nginx configuration file mentions. This class parses the
 * original file itself, because Weir's importer may skip parts of the file. Only the health checks and the values of
 * variables are taken from the importer's output.
 */
final class ImpliedNetwork {

    private static final Pattern HOST_AND_PORT = Pattern.compile("(?:\\w+@)?\\[?([\\w.:-]+?)]?:([0-9]{1,5})");
    private static final Pattern DOMAIN = Pattern.compile("[*.]*([a-z0-9-]+(\\.[a-z0-9-]+)*\\.[a-z][a-z0-9-]*)");

    record Place(IpAddress address, int port) {}

    /** The addresses to assign to the load balancer host: listener addresses, NAT sources and DNS server addresses. */
    final Set<IpAddress> ownAddresses = new LinkedHashSet<>();

    final Set<IpAddress> nameServers = new LinkedHashSet<>();
    /** The IPv4 address of each host name. Names under {@code .invalid} have none. */
    final Map<String, IpAddress> hosts = new LinkedHashMap<>();
    /** Maps each listening socket of the mock servers to the health checks that the socket must answer. */
    final Map<Place, List<HealthCheck>> sockets = new LinkedHashMap<>();
    /** The addresses of the test clients. There is one address for each IP prefix in the access rules. */
    final Set<IpAddress> clients = new LinkedHashSet<>();

    final Set<String> serverNames = new LinkedHashSet<>();
    /** The interface on which client traffic arrives. */
    String device = "eth0";

    private final Map<Place, Set<Place>> checkPorts = new LinkedHashMap<>();
    private final List<Set<Place>> equals = new ArrayList<>();
    private final Set<Path> read = new HashSet<>();

    ImpliedNetwork(Path file, boolean isNginx, Desired imported) throws IOException {
        scan(file, file, isNginx);
        imported.proxies().forEach(proxy -> add(proxy, imported));
        ownAddresses.addAll(nameServers);
        ownAddresses.removeIf(address -> address.isLoopback() || address.isUnspecified());
        clients.removeIf(client -> client.isLoopback()
                || client.isMulticast()
                || client.isLinkLocal()
                || ownAddresses.contains(client)
                || sockets.keySet().stream().anyMatch(place -> place.address().equals(client)));
    }

    private void scan(Path main, Path file, boolean isNginx) throws IOException {
        if (!Files.isRegularFile(file) || !read.add(file)) {
            return;
        }
        String text = Files.readString(file, StandardCharsets.ISO_8859_1).replaceAll("#.*|[\"']", "");
        boolean readsNames =
                Pattern.compile("ssl_sni|ssl_preread").matcher(text).find();
        for (String statement : text.split(isNginx ? "[;{}]" : "\\R")) {
            List<String> words = List.of(statement.strip().split("[\\s,]+"));
            take(words, isNginx);
            for (int i = 1; i < words.size(); i++) {
                if (words.get(i - 1).matches("include|-f")) {
                    for (Path other : matching(main.resolveSibling(words.get(i)))) {
                        scan(main, other, isNginx);
                    }
                }
            }
            if (readsNames
                    && (isNginx ? words.size() == 2 || words.contains("server_name") : statement.contains("ssl_sni"))) {
                words.stream()
                        .skip(words.getFirst().matches("pid|include|load_module|.*_log") ? words.size() : 0)
                        .map(word -> DOMAIN.matcher(word.toLowerCase(Locale.ROOT)))
                        .filter(Matcher::matches)
                        .forEach(name -> serverNames.add(name.group(1)));
            }
        }
    }

    private static List<Path> matching(Path pattern) throws IOException {
        List<Path> files = new ArrayList<>();
        if (Files.isDirectory(pattern.getParent())) {
            try (DirectoryStream<Path> all = Files.newDirectoryStream(
                    pattern.getParent(), pattern.getFileName().toString())) {
                all.forEach(files::add);
            }
        }
        return files;
    }

    private void take(List<String> words, boolean isNginx) {
        String keyword = words.getFirst();
        switch (keyword) {
            case "bind", "listen", "source", "proxy_bind" -> {
                words.forEach(word -> address(word).ifPresent(ownAddresses::add));
                int at = words.indexOf("interface");
                if (at > 0 && at + 1 < words.size() && words.get(at + 1).matches("(?!lo$)[\\w.-]{1,15}")) {
                    device = words.get(at + 1);
                }
            }
            case "nameserver", "resolver" -> words.forEach(word -> address(word).ifPresent(nameServers::add));
            case "server", "server-template", "proxy_pass", "dispatch" ->
                words.stream()
                        .flatMap(word -> server(word).stream())
                        .findFirst()
                        .ifPresent(this::socket);
            default -> {
                if (words.contains("src") || keyword.matches("allow|deny|[0-9a-f:./]+")) {
                    words.forEach(word -> client(word).ifPresent(clients::add));
                }
                if (isNginx && words.size() == 2 && !keyword.contains("_")) { // an entry of an nginx "map" block
                    server(words.getLast()).ifPresent(this::socket);
                }
            }
        }
    }

    private static Optional<IpAddress> literal(String text) {
        try {
            return Optional.of(IpAddress.parse(text));
        } catch (IllegalArgumentException none) {
            return Optional.empty();
        }
    }

    private static Optional<IpAddress> address(String word) {
        Matcher parts = HOST_AND_PORT.matcher(word.replaceFirst("-[0-9]+$", ""));
        return (parts.matches() ? literal(parts.group(1)) : Optional.<IpAddress>empty()).or(() -> literal(word));
    }

    private static Optional<IpAddress> client(String word) {
        return literal(word)
                .filter(one -> !one.isUnspecified())
                .or(() -> literal(word.replaceFirst("/[0-9]+$", ""))
                        .filter(network -> !network.isUnspecified())
                        .map(_ -> Cidr.parse(word))
                        .map(prefix -> prefix.equals(Cidr.of(prefix.address()))
                                ? prefix.address()
                                : new IpAddress(
                                        prefix.address().family(),
                                        prefix.address().high(),
                                        prefix.address().low() + 1)));
    }

    private Optional<Place> server(String word) {
        Matcher parts = HOST_AND_PORT.matcher(word);
        return parts.matches()
                ? host(parts.group(1)).map(address -> new Place(address, Integer.parseInt(parts.group(2))))
                : Optional.empty();
    }

    private Optional<IpAddress> host(String text) {
        String name = text.toLowerCase(Locale.ROOT);
        if (name.endsWith(".invalid")) {
            return Optional.empty();
        }
        return literal(name.equals("localhost") ? "127.0.0.1" : name)
                .or(() -> Optional.of(hosts.computeIfAbsent(
                        name,
                        _ -> IpAddress.parse("198.19.%d.%d".formatted(hosts.size() / 250, hosts.size() % 250 + 1)))))
                .filter(address -> !address.isUnspecified());
    }

    private List<HealthCheck> socket(Place place) {
        return sockets.computeIfAbsent(place, _ -> new ArrayList<>());
    }

    private void add(Proxy proxy, Desired imported) {
        ownAddresses.addAll(proxy.listen().addresses());
        proxy.sniRoutes().forEach(route -> serverNames.add(route.hostname().replace("*.", "")));
        proxy.groups().forEach(group -> {
            Map<Boolean, Set<Place>> byBackup = new LinkedHashMap<>();
            for (Target target : group.targets()) {
                Optional<HealthCheck> check = Optional.of(
                                target.healthCheck().orElse(proxy.healthDefaults(imported.settings())))
                        .filter(one -> proxy.isChecked(imported.settings()) && one.type() != HealthCheck.Type.NONE);
                places(proxy, target).forEach(place -> {
                    socket(place);
                    check.ifPresent(one -> addCheck(place, one));
                    byBackup.computeIfAbsent(group.options(target).backup(), _ -> new HashSet<>())
                            .add(place);
                });
            }
            equals.addAll(byBackup.values());
        });
    }

    private void addCheck(Place server, HealthCheck check) {
        Place checked = new Place(server.address(), check.port().orElse(server.port()));
        socket(checked).add(check);
        checkPorts.computeIfAbsent(server, _ -> new HashSet<>()).add(checked);
    }

    private Stream<Place> places(Proxy proxy, Target target) {
        Optional<IpAddress> address = switch (target.destination()) {
            case Destination.Fixed fixed -> Optional.of(fixed.endpoint().address());
            case Destination.Named named -> host(named.host());
        };
        List<Integer> ports = target.destination().port() != 0
                ? List.of(target.destination().port())
                : proxy.listen().ports().stream()
                        .flatMap(range -> Stream.of(range.first(), range.last()))
                        .toList();
        return address.stream().flatMap(one -> ports.stream().map(port -> new Place(one, port)));
    }

    /** The name that the mock server on this address and port sends in its answers. */
    String name(Place place) {
        return hosts.entrySet().stream()
                        .filter(host -> host.getValue().equals(place.address()))
                        .map(Map.Entry::getKey)
                        .findFirst()
                        .orElse(place.address().beforePort())
                + ":" + place.port();
    }

    /** Returns a server's service and health check sockets. Closing them simulates a failure of the server. */
    Stream<Place> socketsOf(String server) {
        return sockets.keySet().stream()
                .filter(place -> name(place).equals(server))
                .flatMap(place -> Stream.concat(Stream.of(place), checkPorts.getOrDefault(place, Set.of()).stream()));
    }

    /**
     * Whether two servers are in the same pool and have the same role (primary or backup). Hash-based balancing may
     * then choose either server.
     */
    boolean areInterchangeable(String server, String other) {
        return equals.stream()
                .anyMatch(pool -> pool.stream().map(this::name).toList().containsAll(List.of(server, other)));
    }

    int largestPool() {
        return equals.stream().mapToInt(Set::size).max().orElse(1);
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
