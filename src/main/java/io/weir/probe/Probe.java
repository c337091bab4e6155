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
import io.weir.model.TargetSource;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * A health check of one address.
 *
 * @param target the address that the data path sends to
 * @param name the target's host name, if configured; it selects among virtual hosts on one address
 * @param check the check's settings, with all defaults filled in
 */
public record Probe(Endpoint target, Optional<String> name, HealthCheck check) {

    /** Splits a Host header into the host and an optional port. An IPv6 address is in brackets. */
    private static final Pattern HOST = Pattern.compile("^\\[?(.*?)]?(:[0-9]+)?$");

    public Probe(Endpoint target, HealthCheck check) {
        this(target, Optional.empty(), check);
    }

    /** Creates the check for one address of a target. {@code defaults} applies if the target has no check. */
    public static Probe of(Target target, Endpoint address, HealthCheck defaults) {
        Optional<String> name = target.destination() instanceof Destination.Named named
                        && TargetSource.of(named).isEmpty()
                ? Optional.of(named.host())
                : Optional.empty();
        return new Probe(address, name, target.healthCheck().orElse(defaults));
    }

    /**
     * Returns a copy of this health check that imitates the proxy's client traffic, using its PROXY protocol and DSR
     * settings. A check on a dedicated health port ignores those settings by default.
     */
    public Probe behind(Proxy proxy) {
        List<Integer> codes = AnnotatedList.of(check.expectedCodes(), List.of(proxy), List.of());
        return new Probe(target, name, check.withCodes(codes));
    }

    public Probe orName(String host) {
        return name.isPresent() ? this : new Probe(target, Optional.of(host.replaceFirst("\\.$", "")), check);
    }

    ClientPath clientPath() {
        List<Proxy> proxies = AnnotatedList.note(check.expectedCodes(), List.of());
        Optional<Proxy> proxy = proxies.stream().findFirst();
        Optional<Proxy> viaProxy = proxy.filter(this::usesClientPath);
        Optional<ProxyProtocol> version = proxy.flatMap(p -> p.option(ProxyOption.PROXY_PROTOCOL));
        boolean sendsHeader = check.proxyProtocol().orElse(viaProxy.isPresent() && version.isPresent());
        return new ClientPath(
                sendsHeader ? Optional.of(version.orElse(ProxyProtocol.V1)) : Optional.empty(),
                viaProxy.filter(p -> p.listen().address().isPresent())
                        .flatMap(p -> p.directReturn().map(mode -> new ClientPath.DsrRoute(p.listen(), mode))),
                viaProxy.map(Proxy::name).orElse(""));
    }

    private boolean usesClientPath(Proxy proxy) {
        int port = place().port();
        boolean isServed = target.hasPort()
                ? port == target.port()
                : proxy.listen().ports().stream().anyMatch(ports -> ports.contains(port));
        return isServed || check.type() == Type.COMMAND;
    }

    boolean expectsReply() {
        return check.options().steps().stream().anyMatch(step -> step.expect().isPresent());
    }

    boolean hasTls() {
        return check.type() == Type.HTTPS || check.type() == Type.TLS;
    }

    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof Probe probe
                        && target.equals(probe.target)
                        && name.equals(probe.name)
                        && check.equals(probe.check)
                        && clientPath().equals(probe.clientPath());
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

    /** Returns the check's HTTP Host header. An IPv6 address is sent without its zone (RFC 6874). */
    String hostHeader() {
        int defaultPort = check.type() == Type.HTTPS ? 443 : 80;
        return check.host()
                .orElseGet(() -> name.orElseGet(() -> place().address().beforePort())
                        + (place().port() == defaultPort ? "" : ":" + place().port()));
    }

    /** Returns the name or address, without a port, that the server's TLS certificate must match. */
    String tlsPeer() {
        return check.host()
                .map(host -> HOST.matcher(host).replaceFirst("$1"))
                .or(() -> name)
                .orElseGet(() -> target.address().toString());
    }
}
