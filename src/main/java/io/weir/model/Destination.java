package io.weir.model;

import java.time.Duration;

/** Where a target is: an IP address, or a host name that is resolved to addresses. */
public sealed interface Destination {

    /** The longest DNS name, in characters (RFC 1035, section 2.3.4). */
    int MAX_HOST_LENGTH = 253;

    /** The port, 1 to 65535. 0 means the port that the client connected to. */
    int port();

    /** Returns the address or host name with the port. This text identifies the target within its group. */
    String text();

    record Fixed(Endpoint endpoint) implements Destination {
        @Override
        public String text() {
            return endpoint.toString();
        }

        @Override
        public int port() {
            return endpoint.port();
        }

        /** Implemented by hand because a record's generated equals() is slow, and a reload compares every target. */
        @Override
        public boolean equals(Object other) {
            return other instanceof Fixed fixed && endpoint.equals(fixed.endpoint);
        }

        @Override
        public int hashCode() {
            return endpoint.hashCode();
        }
    }

    /**
     * A destination that is resolved periodically.
     *
     * @param host a host name, {@code srv:NAME} or {@code file:PATH}
     * @param port used only with a host name; 0 keeps the port that the client connected to
     */
    record Named(String host, int port, Duration refresh) implements Destination {
        @Override
        public String text() {
            return TargetSource.parse(host).isPresent() ? host : host + ":" + (port == 0 ? Endpoint.ANY_PORT : port);
        }
    }
}
