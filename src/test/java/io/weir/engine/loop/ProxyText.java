package io.weir.engine.loop;

import io.weir.model.Cidr;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.Group;
import io.weir.model.IpAddress;
import io.weir.model.Listen;
import io.weir.model.PortRange;
import io.weir.model.Protocol;
import io.weir.model.Proxy;
import io.weir.model.SniRoute;
import io.weir.model.SourceRoute;
import io.weir.model.SourceRoute.Source;
import io.weir.model.Target;
import io.weir.model.WhenNoTarget;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Parses a one-line notation for proxies. Examples:
 * <pre>
 * web: eth0 10.9.0.1 80 -> 10.0.0.1:8080 10.0.0.2:8080
 * dns: eth0,eth1 53 udp persistent -> 10.0.0.1:53
 * tls: eth0 443 tcp -> 10.0.0.1:443; sni a.example -> 10.0.0.2:443
 * </pre>
 */
final class ProxyText {

    private ProxyText() {}

    static Proxy proxy(String text) {
        int colon = text.indexOf(": ");
        String[] parts = text.substring(colon + 2).split("; *");
        String[] sides = parts[0].split(" -> ");
        List<String> words = new ArrayList<>(Arrays.asList(sides[0].trim().split(" ")));
        boolean persistent = words.remove("persistent");
        WhenNoTarget whenNoTarget = words.remove("reject") ? WhenNoTarget.REJECT : WhenNoTarget.DROP;
        List<String> interfaces = List.of(words.removeFirst().split(","));
        Optional<IpAddress> vip = words.getFirst().matches(".*[.:].*")
                ? Optional.of(IpAddress.parse(words.removeFirst()))
                : Optional.empty();
        List<PortRange> ports = Arrays.stream(words.removeFirst().split(","))
                .map(PortRange::parse)
                .toList();
        Set<Protocol> protocols = words.isEmpty()
                ? Set.of(Protocol.values())
                : Arrays.stream(words.getFirst().split(","))
                        .map(word -> Protocol.valueOf(word.toUpperCase(Locale.ROOT)))
                        .collect(Collectors.toSet());
        List<SourceRoute> routes = Arrays.stream(parts)
                .skip(1)
                .filter(part -> !part.startsWith("sni "))
                .map(ProxyText::route)
                .toList();
        List<SniRoute> sniRoutes = Arrays.stream(parts)
                .filter(part -> part.startsWith("sni "))
                .map(part -> sniRoute(part.substring("sni ".length())))
                .toList();
        return new Proxy(
                text.substring(0, colon),
                new Listen(interfaces, ports, vip, protocols),
                group(sides[1]),
                routes,
                sniRoutes,
                persistent,
                Optional.empty(),
                whenNoTarget);
    }

    static SourceRoute route(String text) {
        String[] sides = text.split(" -> ");
        return new SourceRoute(
                source(sides[0].replace(" persistent", "")), group(sides[1]), sides[0].endsWith("persistent"));
    }

    static SniRoute sniRoute(String text) {
        String[] sides = text.split(" -> ");
        return new SniRoute(sides[0].replace(" persistent", ""), group(sides[1]), sides[0].endsWith("persistent"));
    }

    static Source source(String text) {
        return text.matches(".*[a-z]\\..*") ? new Source.Host(text.trim()) : new Source.Prefix(Cidr.parse(text.trim()));
    }

    static Group group(String text) {
        return new Group(
                Arrays.stream(text.trim().split(" ")).map(ProxyText::target).toList());
    }

    private static Target target(String text) {
        int star = text.indexOf('*');
        String hostAndPort = star < 0 ? text : text.substring(0, star);
        int weight = star < 0 ? 100 : Integer.parseInt(text.substring(star + 1));
        Destination destination = hostAndPort.matches("[a-z].*")
                ? new Destination.Named(
                        hostAndPort.substring(0, hostAndPort.indexOf(':')),
                        Integer.parseInt(hostAndPort.substring(hostAndPort.indexOf(':') + 1)),
                        Duration.ofSeconds(30))
                : new Destination.Fixed(Endpoint.parseTarget(hostAndPort));
        return new Target(destination, weight, Optional.empty());
    }
}
