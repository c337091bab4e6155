package io.weir.model;

/**
 * A route that selects clients by their address.
 *
 * @param source a prefix, or a host name that is resolved when the configuration is loaded
 * @param sessionPersistence whether the client's address alone chooses the target
 */
public record SourceRoute(Source source, Group group, boolean sessionPersistence) {

    public sealed interface Source {
        /** The source as it is written in a configuration. */
        String text();

        record Prefix(Cidr cidr) implements Source {

            /** Overrides the record's generated equals, which is slow until the JIT compiler has optimized it. */
            @Override
            public boolean equals(Object other) {
                return this == other || other instanceof Prefix prefix && cidr.equals(prefix.cidr);
            }

            @Override
            public int hashCode() {
                return cidr.hashCode();
            }

            @Override
            public String text() {
                return cidr.toString();
            }
        }

        record Host(String name) implements Source {
            @Override
            public String text() {
                return name;
            }
        }
    }
}
