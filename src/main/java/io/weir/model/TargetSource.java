// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * A source of targets for service discovery: DNS SRV records or a file.
 *
 * <p>It is not a subtype of the sealed {@link Destination}, because a new subtype would break users' switch statements.
 *
 * @param location the DNS name, or the file's path (relative to the configuration file)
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

    /** Rejects a file or SRV name that looks like a port, because {@code file:80} would be parsed as HOST:PORT. */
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
     * Wraps this source in a {@link Destination}, so that it can be listed as a target.
     *
     * @param refresh the time between DNS lookups
     */
    public Destination.Named destination(Duration refresh) {
        return new Destination.Named(text(), 0, refresh);
    }

    /** Identifies the source: {@code srv:_pg._tcp.example.com} or {@code file:/etc/weir/web.json}. */
    public String text() {
        return kind.prefix + location;
    }
}
