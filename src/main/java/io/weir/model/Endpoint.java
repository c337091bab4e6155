package io.weir.model;

import java.util.Optional;
import java.util.regex.Pattern;

/**
 * The address and port of a target.
 *
 * @param zone the interface of a link-local address; empty for other addresses
 * @param port 1 to 65535, or 0 for the port that the client connected to: see {@link #withoutPort}
 */
public record Endpoint(IpAddress address, Optional<String> zone, int port) implements Comparable<Endpoint> {

    private static final Pattern PORT = Pattern.compile("0|[1-9][0-9]{0,4}");

    /** The text form of port 0, which means that the client's destination port is kept. */
    static final String ANY_PORT = "any";

    public Endpoint {
        if (port != 0) {
            requirePort(port);
        }
        if (zone.isPresent() && !zone.get().matches("[^\\s/%\\[\\]]{1,15}")) {
            throw new IllegalArgumentException("'" + zone.get() + "' is not a valid interface name");
        }
        if (zone.isPresent() && !address.isLinkLocal()) {
            throw new IllegalArgumentException("only a link-local address has a zone, not " + address);
        }
    }

    /** Parses an address, with {@code %zone} if it is link-local. */
    public static Endpoint of(String address, int port) {
        requirePort(port);
        return parse(address, port);
    }

    /**
     * Creates a target for a proxy with several ports: each connection is forwarded to the port that its client
     * connected to. The address is parsed as in {@link #of}.
     */
    public static Endpoint withoutPort(String address) {
        return parse(address, 0);
    }

    static void requirePort(int port) {
        if (port < 1 || port > PortRange.MAX_PORT) {
            throw new IllegalArgumentException("a port is 1 to " + PortRange.MAX_PORT + ", not " + port);
        }
    }

    private static Endpoint parse(String address, int port) {
        int percent = address.indexOf('%');
        Optional<String> zone = percent < 0 ? Optional.empty() : Optional.of(address.substring(percent + 1));
        return new Endpoint(IpAddress.parse(percent < 0 ? address : address.substring(0, percent)), zone, port);
    }

    /** Parses the format of {@link #toString}: {@code 10.0.0.1:80} or {@code [2001:db8::1]:80}. */
    public static Endpoint parse(String text) {
        int colon = text.lastIndexOf(':');
        boolean bracketed = text.startsWith("[") && colon > 0 && text.charAt(colon - 1) == ']';
        if (colon < 1
                || (!bracketed && text.indexOf(':') != colon)
                || !PORT.matcher(text.substring(colon + 1)).matches()) {
            throw new AdvisingException(
                    "'" + text + "' is not a valid endpoint: write 10.0.0.1:80 or [2001:db8::1]:80");
        }
        String address = bracketed ? text.substring(1, colon - 1) : text.substring(0, colon);
        Endpoint endpoint = of(address, Integer.parseInt(text.substring(colon + 1)));
        if (bracketed && endpoint.address().family() == IpAddress.Family.V4) {
            throw new IllegalArgumentException(
                    "'" + text + "' is not a valid endpoint: only IPv6 addresses have brackets");
        }
        return endpoint;
    }

    /** Like {@link #parse}, but also accepts a target without a port: {@code 10.0.0.1:any}. */
    public static Endpoint parseTarget(String text) {
        if (!text.endsWith(":" + ANY_PORT)) {
            return parse(text);
        }
        Endpoint parsed = parse(text.substring(0, text.length() - ANY_PORT.length()) + 1);
        return new Endpoint(parsed.address, parsed.zone, 0);
    }

    public boolean hasPort() {
        return port != 0;
    }

    public Endpoint orPort(int fallback) {
        return hasPort() ? this : new Endpoint(address, zone, fallback);
    }

    public String portText() {
        return hasPort() ? Integer.toString(port) : ANY_PORT;
    }

    /** Overridden because a record's generated equals() is slow until the JIT compiler has optimized it. */
    @Override
    public boolean equals(Object other) {
        return this == other
                || other instanceof Endpoint endpoint
                        && port == endpoint.port
                        && address.equals(endpoint.address)
                        && zone.equals(endpoint.zone);
    }

    @Override
    public int hashCode() {
        return (address.hashCode() * 31 + port) * 31 + zone.hashCode();
    }

    @Override
    public int compareTo(Endpoint other) {
        int byAddress = address.compareTo(other.address);
        int byZone = byAddress != 0 ? byAddress : zone.orElse("").compareTo(other.zone.orElse(""));
        return byZone != 0 ? byZone : Integer.compare(port, other.port);
    }

    /** The address with its zone: {@code fe80::1%eth0}. */
    public String scopedAddress() {
        return zone.isEmpty() ? address.toString() : address + "%" + zone.get();
    }

    /** A target's canonical text: {@code 10.0.0.1:80}, {@code [fe80::1%eth0]:80}, {@code 10.0.0.1:any}. */
    @Override
    public String toString() {
        if (zone.isEmpty() && hasPort()) {
            return address.withPort(port);
        }
        String host = address.family() == IpAddress.Family.V4 ? scopedAddress() : "[" + scopedAddress() + "]";
        return host + ":" + portText();
    }
}
