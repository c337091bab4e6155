package io.weir.model;

import io.weir.model.IpAddress.Family;
import io.weir.model.SourceRoute.Source;

/**
 * A conflict between parts of a configuration that are each valid alone. Proxies and routes are identified by their
 * index, from 0.
 */
public sealed interface Contradiction {

    /** Returns the index of the proxy that has the error. */
    int proxy();

    /** Two proxies have the same name. {@code first} is the index of the earlier one. */
    record NameTaken(int proxy, int first, String name) implements Contradiction {}

    /** Two proxies have the same listener. {@code first} is the index of the earlier one. */
    record ListenerTaken(int proxy, int first, Listener listener) implements Contradiction {}

    /** A source route can never match, because its clients and the VIP have different address families. */
    record RouteUnreachable(int proxy, int route, Source source, Family clients, Family vip) implements Contradiction {}

    /** Two source routes have the same source. {@code first} is the index of the earlier one. */
    record SourceTaken(int proxy, int route, int first, Source source) implements Contradiction {}

    /** Two SNI routes have the same name. {@code first} is the index of the earlier one. */
    record SniNameTaken(int proxy, int route, int first, String hostname) implements Contradiction {}

    /** This error is obsolete. Older versions reported it if a group's weights did not add up to 100. */
    record WrongSum(int proxy, GroupPlace group, int sum) implements Contradiction {}

    record TargetTwice(int proxy, GroupPlace group) implements Contradiction {}

    /** A group has no target in the address family of its clients. */
    record FamilyUnserved(int proxy, GroupPlace group, Family clients) implements Contradiction {}

    record LinkLocal(int proxy, Endpoint target, Why why) implements Contradiction {

        public enum Why {
            /** No longer used. Kept for API compatibility. */
            NEEDS_TC,
            /** The target's replies would be lost, because they arrive on an interface that Weir does not watch. */
            REPLIES_MISSED,
            /** Another link-local target has the same address and port, and differs only in its interface. */
            ALIKE
        }

        public String text() {
            String zone = target.zone().orElse("");
            return switch (why) {
                case NEEDS_TC -> target + " is on a different interface than its clients";
                case REPLIES_MISSED -> target + " answers on " + zone + ", which :reply-interfaces leaves out: add it";
                case ALIKE ->
                    target + " differs from another target only by its interface, so their replies cannot be"
                            + " distinguished; use another address or port";
            };
        }
    }

    /** No longer used. Kept for API compatibility. */
    record Loopback(int proxy, Endpoint target) implements Contradiction {

        public String text() {
            return target + " is an address of this host alone";
        }
    }

    record NoPort(int proxy, Destination target, Why why) implements Contradiction {

        public enum Why {
            /** The target omits its port, which is allowed only if the listener has several ports. */
            ONE_LISTENER_PORT,
            /** The target cannot be health-checked, because neither the target nor its check specifies a port. */
            CHECKED
        }

        public String text() {
            String host = target.text().replaceFirst(":" + Endpoint.ANY_PORT + "$", "");
            return switch (why) {
                case ONE_LISTENER_PORT ->
                    "target " + host + " has no port, and its listener has only one: give it a :port";
                case CHECKED ->
                    "target " + host
                            + " has no port of its own to check: write :health-check {:port N}, or {:type :none}";
            };
        }
    }

    /** Identifies one target group within a proxy. */
    sealed interface GroupPlace {
        record Default() implements GroupPlace {}

        record OfSourceRoute(int route) implements GroupPlace {}

        record OfSniRoute(int route) implements GroupPlace {}
    }

    record Listener(Place place, PortRange ports, Protocol protocol) {

        public Listener(Place place, int port, Protocol protocol) {
            this(place, PortRange.of(port), protocol);
        }

        public int port() {
            return ports.first();
        }

        public String portsText() {
            return (ports.isOnePort() ? "port " : "ports ") + ports;
        }

        public sealed interface Place {
            record Vip(IpAddress address) implements Place {}

            record Interface(String name) implements Place {}
        }
    }
}
