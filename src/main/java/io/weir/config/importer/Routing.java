// SPDX-License-Identifier: Apache-2.0
package io.weir.config.importer;

import io.weir.model.Cidr;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Maps a listener's connections to server pools. An empty Optional means "refuse".
 *
 * <p>HAProxy and nginx use the first matching rule, but Weir uses the most specific one. So instead of translating
 * rules, we run them on sample connections and record the results.
 *
 * @param needsHello whether to refuse non-TLS clients
 */
record Routing(
        Optional<Pool> defaultPool,
        Map<Cidr, Optional<Pool>> bySource,
        Map<String, Optional<Pool>> byName,
        List<Cidr> allow,
        List<Cidr> deny,
        boolean needsHello) {

    private static final long MAX_SAMPLES = 1_000_000;

    interface Rules {
        Optional<Pool> poolOf(Connection connection);
    }

    static Routing to(Pool pool) {
        return new Routing(Optional.of(pool), Map.of(), Map.of(), List.of(), List.of(), false);
    }

    /** Evaluates the rules for a listener. Reports unsupported behavior as a remark on the directive {@code origin}. */
    static Routing of(ImportedListener listener, MatchKeys matchKeys, Rules rules, Directive origin) {
        if ((long) matchKeys.prefixes.size() * matchKeys.names.size() > MAX_SAMPLES) {
            throw new Unsupported("it has too many prefixes and server names together; split the service");
        }
        return new Evaluation(listener, matchKeys, rules, origin).routing();
    }

    Stream<Optional<Pool>> routes() {
        return Stream.of(List.of(defaultPool), bySource.values(), byName.values())
                .flatMap(Collection::stream);
    }

    List<Pool> pools() {
        return routes().flatMap(Optional::stream).distinct().toList();
    }

    private static final class Evaluation {

        private final ImportedListener listener;
        private final Rules rules;
        private final Directive origin;
        private final Set<String> names;
        /** The client prefixes, ordered so that a wider prefix precedes the prefixes inside it. */
        private final Set<Cidr> clients = new LinkedHashSet<>();

        private final Set<Cidr> served = new LinkedHashSet<>();

        Evaluation(ImportedListener listener, MatchKeys matchKeys, Rules rules, Directive origin) {
            this.listener = listener;
            this.rules = rules;
            this.origin = origin;
            this.names = matchKeys.names;
            // Collect the client prefixes that can reach this listener, shortest first.
            Stream.concat(
                            ImportedListener.ALL_CLIENTS.stream(),
                            matchKeys.prefixes.stream().sorted(Comparator.comparingInt(Cidr::prefixLength)))
                    .filter(prefix -> listener.isWildcard()
                            || prefix.address().family() == listener.address().family())
                    .forEach(clients::add);
            List<String> samples = new ArrayList<>(List.of(Connection.OTHER_NAME, Connection.NO_HELLO));
            samples.addAll(names);
            clients.stream()
                    .filter(prefix -> samples.stream().anyMatch(name -> serves(prefix, name)))
                    .forEach(served::add);
        }

        private Optional<Pool> pool(Cidr prefix, String name) {
            return rules.poolOf(new Connection(listener, prefix, name)).filter(pool -> !pool.servers.isEmpty());
        }

        private boolean serves(Cidr prefix, String name) {
            return pool(prefix, name).isPresent();
        }

        private boolean hasSameRoute(String name, String other) {
            return served.stream().allMatch(prefix -> pool(prefix, name).equals(pool(prefix, other)));
        }

        private static Optional<Cidr> parent(Cidr prefix, Set<Cidr> prefixes) {
            return MatchKeys.longestEnclosing(prefix, prefix.prefixLength() - 1, prefixes);
        }

        Routing routing() {
            Optional<Pool> defaultPool =
                    served.stream().findFirst().flatMap(prefix -> pool(prefix, Connection.OTHER_NAME));
            Map<Cidr, Optional<Pool>> bySource = new LinkedHashMap<>();
            for (Cidr prefix : served) {
                Optional<Pool> pool = pool(prefix, Connection.OTHER_NAME);
                if (!pool.equals(
                        parent(prefix, bySource.keySet()).map(bySource::get).orElse(defaultPool))) {
                    bySource.put(prefix, pool);
                }
            }
            Map<String, Optional<Pool>> byName = byName();
            // An :allow list is needed only if an allowed subnet lies inside a denied one, such as 10.1.0.0/16 inside
            // 10.0.0.0/8. Otherwise avoid :allow, because it blocks every client that it does not list.
            boolean hasAllow = !served.stream()
                    .flatMap(prefix -> parent(prefix, clients).stream())
                    .allMatch(served::contains);
            List<Cidr> allow = new ArrayList<>();
            List<Cidr> deny = new ArrayList<>();
            for (Cidr prefix : clients) {
                boolean isServed = served.contains(prefix);
                if (isServed != parent(prefix, clients).map(served::contains).orElse(!hasAllow)) {
                    (isServed ? allow : deny).add(prefix);
                }
            }
            return new Routing(defaultPool, bySource, byName, allow, deny, needsHello(!byName.isEmpty()));
        }

        private Map<String, Optional<Pool>> byName() {
            Map<String, Optional<Pool>> byName = new LinkedHashMap<>();
            for (String name : names) {
                String wildcard = "*" + Patterns.remove(name, "^[^.*]*");
                String fallback = names.contains(wildcard) ? wildcard : Connection.OTHER_NAME;
                if (!hasSameRoute(name, fallback)) {
                    List<Optional<Pool>> pools = served.stream()
                            .map(prefix -> pool(prefix, name))
                            .distinct()
                            .toList();
                    if (pools.size() > 1) {
                        origin.breaks(
                                "the route for " + name
                                        + " also depends on the client, but in Weir a name has one route for all clients; give it an address of its own");
                    }
                    byName.put(name, pools.contains(Optional.<Pool>empty()) ? Optional.empty() : pools.getFirst());
                    Stream<Cidr> refused = served.stream().filter(prefix -> !serves(prefix, name));
                    if (name.startsWith("*.") && refused.anyMatch(prefix -> serves(prefix, Connection.OTHER_NAME))) {
                        origin.breaks("names with more labels than " + name
                                + " would not be refused; route the names that are allowed, and refuse all others");
                    }
                }
            }
            return byName;
        }

        private boolean needsHello(boolean readsHello) {
            if (hasSameRoute(Connection.NO_HELLO, Connection.OTHER_NAME)) {
                return false;
            }
            if (readsHello && served.stream().noneMatch(prefix -> serves(prefix, Connection.NO_HELLO))) {
                return true;
            }
            origin.breaks(
                    "connections without a server name have their own rule, but Weir routes them like unknown names; give them a port of their own");
            return false;
        }
    }
}
