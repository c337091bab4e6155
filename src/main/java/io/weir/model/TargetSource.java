// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A place where a node discovers targets: DNS SRV records or a file.
 *
 * <p>In a {@link Group}, a source is encoded as a host name with a prefix, such as {@code srv:_pg._tcp.example.com}.
 * The colon distinguishes it from a real host name. This encoding avoids a new subtype of the sealed {@link
 * Destination}, which would break exhaustive switches in users' programs.
 *
 * @param location the DNS name, or the file's path. A relative path starts at the configuration file's directory
 */
public record TargetSource(Kind kind, String location) {

    public enum Kind {
        SRV("srv"),
        FILE("file");

        private final String key;
        private final String prefix;

        Kind(String key) {
            this.key = key;
            this.prefix = key + ":";
        }

        /** The configuration key of this kind of source. */
        public String key() {
            return key;
        }
    }

    /**
     * @throws IllegalArgumentException if the location looks like a port. A file named "80" would be written as
     *     {@code file:80}, which means port 80 of the host "file"
     */
    public TargetSource {
        if (isPort(location)) {
            throw new IllegalArgumentException("'" + location + "' looks like a port");
        }
    }

    private static boolean isPort(String location) {
        return location.chars().allMatch(Character::isDigit) || location.equals(Endpoint.ANY_PORT);
    }

    public static TargetSource srv(String name) {
        return new TargetSource(Kind.SRV, name);
    }

    public static TargetSource file(Path file) {
        return new TargetSource(Kind.FILE, file.normalize().toString());
    }

    /** Parses {@code srv:NAME} or {@code file:PATH}. Returns empty for HOST or HOST:PORT. */
    public static Optional<TargetSource> parse(String host) {
        Kind kind = host.startsWith(Kind.SRV.prefix) ? Kind.SRV : Kind.FILE;
        return host.startsWith(kind.prefix) && !isPort(host.substring(kind.prefix.length()))
                ? Optional.of(new TargetSource(kind, host.substring(kind.prefix.length())))
                : Optional.empty();
    }

    /** Parses a destination such as {@code srv:NAME} or {@code file:PATH}. Empty for an address or a host name. */
    public static Optional<TargetSource> of(Destination destination) {
        return destination instanceof Destination.Named named ? parse(named.host()) : Optional.empty();
    }

    public static boolean isUsedBy(Proxy proxy) {
        return proxy.names().anyMatch(name -> of(name).isPresent());
    }

    public static Stream<String> files(Stream<Target> targets) {
        return targets.flatMap(target -> of(target.destination()).stream())
                .filter(source -> source.kind == Kind.FILE)
                .map(TargetSource::location);
    }

    /**
     * Returns a destination that represents this SRV name or target file in a {@link Group}.
     *
     * @param refresh the interval between DNS lookups of SRV records and host names
     */
    public Destination.Named destination(Duration refresh) {
        return new Destination.Named(text(), 0, refresh);
    }

    /** Identifies the source: {@code srv:_pg._tcp.example.com} or {@code file:/etc/weir/web.json}. */
    public String text() {
        return kind.prefix + location;
    }
}
