// SPDX-License-Identifier: Apache-2.0
package io.weir.model;

import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * A node's BGP sessions, and the routes that the node announces for its VIPs and source NAT addresses.
 *
 * @param trouble the error, if the sessions cannot be queried or the VIPs cannot be passed to BIRD
 */
public record BgpStatus(List<Vip> vips, List<Session> sessions, Optional<String> trouble) {

    public static final BgpStatus NONE = new BgpStatus(List.of(), List.of(), Optional.empty());

    public BgpStatus withSources(List<Source> sources) {
        return new BgpStatus(AnnotatedList.of(vips, List.copyOf(sources), List.of()), sessions, trouble);
    }

    public BgpStatus withTrouble(Optional<String> error) {
        return new BgpStatus(vips, sessions, error);
    }

    /** Returns the BGP routes to the source NAT addresses. */
    public List<Source> sources() {
        return AnnotatedList.note(vips, List.of());
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof BgpStatus status && values().equals(status.values());
    }

    @Override
    public int hashCode() {
        return values().hashCode();
    }

    private List<Object> values() {
        return List.of(vips, sources(), sessions, trouble);
    }

    /** @param withheld the reason why the VIP is not announced; empty if it is announced */
    public record Vip(IpAddress address, Optional<String> withheld) {

        public boolean isAnnounced() {
            return withheld.isEmpty();
        }
    }

    /**
     * The BGP status of a prefix of source NAT addresses.
     *
     * @param withheld the reason, if the prefix is not announced
     */
    public record Source(Cidr prefix, Optional<String> withheld) {

        public boolean isAnnounced() {
            return withheld.isEmpty();
        }

        public String notExported() {
            return "BIRD does not announce the source prefix " + prefix
                    + ": its file must export it to the targets' router, as 'weir setup --bgp' writes it";
        }
    }

    /**
     * A BGP session.
     *
     * @param name the name of the protocol in BIRD
     * @param state the BGP state as BIRD names it, in lower case
     * @param exported the VIPs and NAT source prefixes that were announced to the neighbour, formatted by {@link #text}
     * @param error why the session last ended; may be empty
     */
    public record Session(String name, String neighbor, String state, List<String> exported, String error) {

        public boolean established() {
            return state.equals("established");
        }

        public boolean exports(Cidr prefix) {
            return exported.contains(text(prefix));
        }

        /** Formats a route's prefix. For a host route (/32 or /128), returns only the address. */
        public static String text(Cidr prefix) {
            return prefix.equals(Cidr.of(prefix.address())) ? prefix.address().toString() : prefix.toString();
        }
    }

    public boolean isExported(Vip vip) {
        return sessions.stream().anyMatch(session -> session.exports(Cidr.of(vip.address())));
    }

    public boolean isExported(Source source) {
        return sessions.stream().anyMatch(session -> session.exports(source.prefix()));
    }

    /** Returns the problems that keep routers from sending VIP traffic to this node. */
    public List<Outage> outages() {
        List<Outage> outages = new ArrayList<>();
        trouble.or(this::unexported).ifPresent(text -> outages.add(new Outage(Outage.Kind.BGP_DOWN, "", text)));
        for (Session session : sessions) {
            if (!session.established()) {
                String text =
                        "the BGP session " + session.name() + " with " + session.neighbor() + " is " + session.state()
                                + (session.error().isEmpty() ? "" : " (" + session.error() + ")")
                                + ": check that the router has this host as its neighbour, and that TCP port 179 is open";
                outages.add(new Outage(Outage.Kind.BGP_DOWN, session.name(), text));
            }
        }
        return List.copyOf(outages);
    }

    private Optional<String> unexported() {
        if (!sessions.stream().allMatch(Session::established)) {
            return Optional.empty();
        }
        Set<String> exported = new HashSet<>(); // isExported() would search a list for each VIP
        sessions.forEach(session -> exported.addAll(session.exported()));
        for (Vip vip : vips) {
            if (vip.isAnnounced() && !exported.contains(vip.address().toString())) {
                return Optional.of("BIRD does not announce the VIP " + vip.address() + ": its file needs the"
                        + " :route-table and a session of that family, as 'weir setup --bgp' writes it");
            }
        }
        return sources().stream()
                .filter(source -> source.isAnnounced() && !isExported(source))
                .findFirst()
                .map(Source::notExported);
    }
}
