package io.weir.probe;

import io.weir.model.AnnotatedList;
import io.weir.model.Destination;
import io.weir.model.Endpoint;
import io.weir.model.HealthCheck;
import io.weir.model.HealthCheck.Type;
import io.weir.model.Proxy;
import io.weir.model.ProxyOption;
import io.weir.model.ProxyProtocol;
import io.weir.model.Target;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A health check of one address.
 *
 * @param target the address that the data path sends to
 * @param name of a target that is configured by name: virtual hosts that share an address need it
 * @param check its settings, with all defaults filled in
 */
public record Probe(Endpoint target, Optional<String> name, HealthCheck check) {

    /** A Host header: the host, an IPv6 address in brackets, and perhaps a port. */
    private static final Pattern HOST = Pattern.compile("\\[?(.*?)]?(:[0-9]+)?");

    /** The check of a target that is configured by its address. */
    public Probe(Endpoint target, HealthCheck check) {
        this(target, Optional.empty(), check);
    }

    /**
     * The check of one address of a configured target.
     *
     * @param defaults the check of a target that has none of its own
     */
    public static Probe of(Target target, Endpoint address, HealthCheck defaults) {
        Optional<String> name =
                target.destination() instanceof Destination.Named named ? Optional.of(named.host()) : Optional.empty();
        return new Probe(address, name, target.healthCheck().orElse(defaults));
    }

    /** This check by the way of the proxy's connections. A port that none of them goes to is another service's, and is asked plainly. */
    public Probe behind(Proxy proxy) {
        int port = place().port();
        boolean isServed = target.hasPort()
                ? port == target.port()
                : proxy.listen().ports().stream().anyMatch(ports -> ports.contains(port));
        ClientPath way = isServed || check.type() == Type.COMMAND ? ClientPath.of(proxy) : ClientPath.PLAIN;
        return with(check.proxyProtocol().isPresent() ? way.withHeader(proxy.option(ProxyOption.PROXY_PROTOCOL)) : way);
    }

    /** It is kept in an {@link AnnotatedList}, because this record is released. */
    ClientPath way() {
        ClientPath way = AnnotatedList.note(check.expectedCodes(), ClientPath.PLAIN);
        return check.proxyProtocol()
                .map(sends ->
                        way.withHeader(sends ? Optional.of(way.header().orElse(ProxyProtocol.V1)) : Optional.empty()))
                .orElse(way);
    }

    private Probe with(ClientPath way) {
        return new Probe(target, name, check.withCodes(AnnotatedList.of(check.expectedCodes(), way, ClientPath.PLAIN)));
    }

    boolean hasTls() {
        return check.type() == Type.HTTPS || check.type() == Type.TLS;
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof Probe probe
                && target.equals(probe.target)
                && name.equals(probe.name)
                && check.equals(probe.check)
                && way().equals(probe.way());
    }

    @Override
    public int hashCode() {
        return Objects.hash(target, name, check);
    }

    /** The address and port that the check connects to. */
    public Endpoint place() {
        return check.port()
                .map(port -> new Endpoint(target.address(), target.zone(), port))
                .orElse(target);
    }

    /**
     * The value of the Host header. A configured one is sent as it is written. Otherwise it is the target's name or
     * address, with the port if that is not the default of the scheme. A link-local address has no zone here (RFC 6874).
     */
    String hostHeader() {
        int usual = check.type() == Type.HTTPS ? 443 : 80;
        return check.host()
                .orElseGet(() -> name.orElseGet(() -> place().address().beforePort())
                        + (place().port() == usual ? "" : ":" + place().port()));
    }

    /** The host that a TLS certificate must be for: a name or an address, without a port. */
    String tlsPeer() {
        return check.host()
                .map(Probe::withoutPort)
                .or(() -> name)
                .orElseGet(() -> target.address().toString());
    }

    private static String withoutPort(String host) {
        Matcher parts = HOST.matcher(host);
        return parts.matches() ? parts.group(1) : host;
    }
}
